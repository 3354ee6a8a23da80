/** Users and roles in memory, for tests. Passwords are not hashed. */
import { whenComplete } from '../../../base/when-complete.ts';
import type { PasswordHasher } from '../../../host/bcrypt.ts';
import { silent } from '../../../host/log.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { nodeRandom } from '../../../host/node-random.ts';
import { Auth, type AuthOptions } from '../auth.ts';
import type { AuthConflict, AuthPorts } from '../types.ts';
import { MemorySpace } from './memory-space.ts';

export const plainHasher: PasswordHasher = {
  hash: (password) => Promise.resolve(`plain:${password}`),
  verify: (password, hash) => Promise.resolve(hash === `plain:${password}`),
};

export interface MemoryAuth {
  readonly auth: Auth;
  readonly space: MemorySpace;
  readonly conflicts: AuthConflict[];
}

export function memoryAuth(
  options: Partial<Omit<AuthOptions, 'ports'>> & { readonly ports?: Partial<AuthPorts> } = {},
  space = new MemorySpace(),
): MemoryAuth {
  const conflicts: AuthConflict[] = [];
  const auth = new Auth({
    clock: nodeClock,
    random: nodeRandom,
    log: silent,
    hasher: plainHasher,
    bcryptCost: 4,
    tokens: { type: 'simple', ttlMs: 300_000 },
    certificateUsers: false,
    ...options,
    ports: {
      space,
      leases: { ids: () => [], keysOf: () => [] },
      checkQuota: () => {},
      appliedRevision: () => 1,
      commit: async (writes) => space.commit(writes),
      enqueue: (write) => whenComplete(() => null, write),
      partlyApplied: () => null,
      replicated: () => Promise.resolve(),
      slot: () => space.slot,
      unreachable: () => [],
      membersWithoutAuth: () => [],
      report: (conflict) => void conflicts.push(conflict),
      ...options.ports,
    },
  });
  return { auth, space, conflicts };
}

/** Adds the user root with its role, and enables authentication. */
export async function enableAuth({ administration }: Auth, password = 'secret'): Promise<void> {
  await administration.addUser('root', password);
  await administration.grantRole('root', 'root');
  await administration.enable();
}
