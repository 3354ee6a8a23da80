/**
 * One round with a new store. The client updates objects without merging, similar objects without merging,
 * and objects with merging in turn. The first side can be replaced by a store of an older version.
 */
import { median } from '../figures/method.ts';
import { SIDES, MeasuredStore, type Side } from './store.ts';

export interface MergeFigures {
  /** The median latency of an update and of a get with one client, in milliseconds. */
  readonly putMs: number;
  /**
   * CPU time for each update in microseconds: that of the replica which takes the request, and that of all
   * others together.
   */
  readonly askedUs: number;
  readonly othersUs: number;
  readonly getMs: number;
  /** Updates a second with many clients. */
  readonly puts: number;
}

export interface RoundOptions {
  readonly members: number;
  /** Updates of each side before the measurement, so that all code is compiled. */
  readonly warm: number;
  /** Measured requests of each side: updates and gets of one client, and updates of many clients. */
  readonly one: number;
  readonly many: number;
  readonly clients: number;
  /** The entry point of a checkout without merging, which replaces the first side; '' for none. */
  readonly before: string;
  /** A directory for CPU profiles of the replicas; '' for none. */
  readonly profiles: string;
}

const BLOCK = 25;

export async function round({
  members,
  warm,
  one,
  many,
  clients,
  before,
  profiles,
}: RoundOptions): Promise<Record<Side, MergeFigures>> {
  await using stores = new AsyncDisposableStack();
  const now = stores.use(await MeasuredStore.start({ members, profiles }));
  const storeOf = {
    off: before === '' ? now : stores.use(await MeasuredStore.start({ members, main: before })),
    again: now,
    field: now,
  };
  let turn = 0;
  /** Measures a block of each side in turn. The first side changes from block to block. */
  const inTurn = async (
    blocks: number,
    work: (side: Side) => Promise<readonly number[]>,
  ): Promise<Record<Side, number[]>> => {
    const found: Record<Side, number[]> = { off: [], again: [], field: [] };
    for (let block = 0; block < blocks; block++) {
      const first = turn++;
      for (let i = 0; i < SIDES.length; i++) {
        const side = SIDES[(first + (first % 2 === 0 ? i : SIDES.length - i)) % SIDES.length]!;
        found[side].push(...(await work(side)));
      }
    }
    return found;
  };
  const blocks = (calls: number): number => Math.max(1, Math.round(calls / BLOCK));
  await inTurn(blocks(warm), (side) => storeOf[side].updates(side, BLOCK));
  const askedUs: Record<Side, number[]> = { off: [], again: [], field: [] };
  const othersUs: Record<Side, number[]> = { off: [], again: [], field: [] };
  const putMs = await inTurn(blocks(one), async (side) => {
    const store = storeOf[side];
    const earlier = store.cpu();
    const times = await store.updates(side, BLOCK);
    const [asked = 0, ...others] = store.cpu().map((us, i) => (us - earlier[i]!) / BLOCK);
    askedUs[side].push(asked);
    othersUs[side].push(others.reduce((a, b) => a + b, 0));
    return times;
  });
  const getMs = await inTurn(blocks(one), (side) => storeOf[side].gets(side, BLOCK));
  const puts = await inTurn(blocks(many / 20), async (side) => [
    await storeOf[side].together(side, clients, BLOCK * 20),
  ]);
  const figures = (side: Side): MergeFigures => ({
    putMs: median(putMs[side]),
    askedUs: median(askedUs[side]),
    othersUs: median(othersUs[side]),
    getMs: median(getMs[side]),
    puts: median(puts[side]),
  });
  return { off: figures('off'), again: figures('again'), field: figures('field') };
}
