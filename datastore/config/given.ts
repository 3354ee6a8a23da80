/** What flags, the environment or a config file say. What the values mean is for settings.ts. */
export interface GivenOptions {
  /** By option name, as they would be written on the command line. */
  readonly values: Map<string, string>;
  /** The same for names that etcd once had. */
  readonly ignored: Map<string, string>;
  /** To be logged once logging works. */
  readonly warnings: string[];
}

export const nothingGiven = (): GivenOptions => ({ values: new Map(), ignored: new Map(), warnings: [] });
