/** Merges `spec.podTemplate` into the pod template of the operator. */

type Fields = Readonly<Record<string, unknown>>;

const isFields = (value: unknown): value is Fields =>
  value !== null && typeof value === 'object' && !Array.isArray(value);

/** Lists whose elements are merged: the field that identifies an element. */
const MERGED: Readonly<Record<string, string>> = { containers: 'name', initContainers: 'name' };
/**
 * Lists whose elements are replaced as a whole. Merging them could give an environment variable or a volume
 * two sources.
 */
const REPLACED: Readonly<Record<string, string>> = {
  env: 'name',
  volumes: 'name',
  volumeMounts: 'mountPath',
  volumeDevices: 'devicePath',
  ports: 'containerPort',
  imagePullSecrets: 'name',
  hostAliases: 'ip',
};

function mergeLists(name: string, base: readonly Fields[], changes: readonly Fields[]): readonly unknown[] {
  const key = MERGED[name] ?? REPLACED[name];
  // A malformed list is passed on, so that the apiserver says what is wrong with it.
  if (key === undefined || !changes.every(isFields)) return changes;
  const change = (element: Fields): Fields | undefined =>
    changes.find((candidate) => candidate[key] === element[key]);
  const added = changes.filter((candidate) => !base.some((element) => element[key] === candidate[key]));
  return [
    ...base.map((element) => {
      const changed = change(element);
      if (changed === undefined) return element;
      return name in MERGED ? mergeFields(element, changed) : changed;
    }),
    ...added,
  ];
}

/** Like a strategic merge patch, for the lists that pods have. The apiserver checks the result. */
export function mergeFields<T extends Fields>(base: T, changes: Fields): T {
  const merged: Record<string, unknown> = { ...base };
  for (const [name, change] of Object.entries(changes)) {
    const own = merged[name];
    merged[name] =
      Array.isArray(own) && Array.isArray(change)
        ? mergeLists(name, own as readonly Fields[], change as readonly Fields[])
        : isFields(own) && isFields(change)
          ? mergeFields(own, change)
          : change;
  }
  return merged as T;
}
