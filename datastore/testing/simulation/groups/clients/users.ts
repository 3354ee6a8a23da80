/** A user whose role is granted and revoked through one member, and tried at once at another. */
import { check } from '../../checks/violation.ts';
import { HOME, type World } from '../world.ts';
import { Client, orRefused, PASSWORD } from './client.ts';

const GUEST = 'guest';
const KEY = Buffer.from('guarded');
const READ_WRITE = 2;

export async function enableUsers(world: World): Promise<void> {
  const client = new Client(world, HOME, 'auth', null);
  const machine = client.pick();
  for (const name of ['root', GUEST]) {
    await client.insist('addUser', { name, password: PASSWORD }, machine);
    await client.insist('addRole', { name }, machine);
  }
  await client.insist(
    'permit',
    { name: GUEST, perm: { permType: READ_WRITE, key: KEY, range_end: Buffer.alloc(0) } },
    machine,
  );
  await client.insist('grantRole', { user: 'root', role: 'root' }, machine);
  await client.insist('enableAuth', {}, machine);
  await world.until(() =>
    world.machines.every(({ parts }) => parts?.auth.enabled) ? null : 'a replica checks no users',
  );
}

export class Guest {
  readonly #client: Client;
  #isPermitted = false;
  /** A change without an answer may take effect at any time. */
  #isInDoubt = false;

  constructor(world: World) {
    this.#client = new Client(world, HOME, GUEST, GUEST);
  }

  async step(root: Client): Promise<void> {
    if (this.#isInDoubt) return;
    const { random, counters } = root.world;
    if (random.chance(0.4)) {
      const changed = this.#isPermitted
        ? await root.call('revokeRole', { name: GUEST, role: GUEST })
        : await root.call('grantRole', { user: GUEST, role: GUEST });
      this.#isPermitted = !this.#isPermitted;
      this.#isInDoubt = changed === null;
    }
    const method = random.pick(['put', 'range'] as const);
    const answer = await orRefused(this.#client.call(method, { key: KEY }), 'permission denied');
    if (answer === null || this.#isInDoubt) return;
    check(
      (answer !== 'refused') === this.#isPermitted,
      () => `a ${method} was ${this.#isPermitted ? 'denied despite' : 'served without'} a permission`,
    );
    counters.add('check permission');
  }
}
