/**
 * A type of the Kubernetes client as it is in JSON: read-only, with times as text, and with `from` where the
 * client has `_from`.
 */
export type Plain<T> = T extends Date
  ? string
  : T extends readonly (infer Item)[]
    ? readonly Plain<Item>[]
    : T extends object
      ? {
          readonly [K in keyof T as K extends '_from' ? 'from' : K]:
            Plain<T[K]> | (undefined extends T[K] ? undefined : never);
        }
      : T;
