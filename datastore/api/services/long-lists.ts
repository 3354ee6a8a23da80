import { errClientMemory } from '../../base/errors.ts';
import { checkRequest } from '../authorization/guard.ts';
import { itemOverheadBytes } from '../codec/large-lists.ts';
import type { ServiceContext } from '../context.ts';
import type { RpcCall } from '../grpc/types.ts';
import { SerialJobs } from '../serial-jobs.ts';
import { holdUntilEnd } from './held-memory.ts';

/** Collects the lists of a service's responses, which may have hundreds of thousands of items. */
export class LongLists {
  readonly #context: ServiceContext;
  readonly #jobs = new SerialJobs();

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /** A list that takes several steps waits for its turn, and then counts as memory of the client. */
  async collect<T>(call: RpcCall, request: Buffer, steps: () => Iterator<undefined, T[]>): Promise<T[]> {
    const first = steps().next();
    if (first.done === true) return first.value;
    return this.#jobs.run(call, async () => {
      if (call.memory.full) throw errClientMemory();
      const list = await this.#context.slices.run(steps());
      await checkRequest(this.#context, call, request);
      holdUntilEnd(call, itemOverheadBytes * list.length);
      return list;
    });
  }
}
