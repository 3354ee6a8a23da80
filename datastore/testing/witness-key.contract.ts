/** What every `WitnessKey` must do. It uses node:assert, so that unit tests and end-to-end suites can run it. */
import assert from 'node:assert/strict';
import type { WitnessKey } from '../base/witness-key.ts';

export interface WitnessUnderTest {
  /** The same key, as two voters have it. It does not exist at first. */
  readonly voters: readonly [WitnessKey, WitnessKey];
  /** Does what loses no write, such as a restart. Resolves when the store serves again. */
  disturb(): Promise<void>;
  /** @returns a function that restores the backup, and resolves when the store serves again */
  backUp(): Promise<() => Promise<void>>;
}

export async function expectReading(
  key: WitnessKey,
  expected: string | null,
  expectIntact: boolean,
): Promise<void> {
  const { value, isIntact } = await key.read();
  assert.deepEqual({ value, isIntact }, { value: expected, isIntact: expectIntact });
}

export const write = async (key: WitnessKey, value: string): Promise<void> => (await key.read()).swap(value);

/** The cases run in this order, on one witness. */
export const witnessContract: Readonly<Record<string, (witness: WitnessUnderTest) => Promise<void>>> = {
  async 'a missing key is created once'({ voters: [a, b] }) {
    const [first, second] = [await a.read(), await b.read()];
    assert.equal(first.value, null);
    await first.swap('{"first":"é"}');
    await second.swap('second');
    await expectReading(b, '{"first":"é"}', true);
  },

  async 'of two swaps at once, one takes effect'({ voters }) {
    const readings = await Promise.all(voters.map((key) => key.read()));
    const outcomes = await Promise.all(
      readings.map(async (reading, i) => {
        await reading.swap(`claim ${i}`);
        return (await voters[i]!.read()).value;
      }),
    );
    assert.match(outcomes[0]!, /^claim/);
    assert.equal(outcomes[0], outcomes[1]);
  },

  async 'a reading outlasts a restart of the store'({ voters: [a, b], disturb }) {
    const reading = await a.read();
    await disturb();
    await expectReading(b, reading.value, true);
    await reading.swap('after the restart');
    await expectReading(b, 'after the restart', true);
  },

  async 'a restored key is not intact until a later reading writes it'({ voters: [a, b], backUp, disturb }) {
    await write(a, 'both');
    const restore = await backUp();
    await write(a, 'only a');
    await restore();
    await disturb();
    await expectReading(b, 'both', false);
    await expectReading(a, 'both', false);
    await write(a, 'created again');
    await expectReading(b, 'created again', true);
  },

  async 'a reading from before a restore writes no intact value'({ voters: [a, b], backUp }) {
    const stale = await b.read();
    const restore = await backUp();
    await write(a, 'only a again');
    await restore();
    await stale.swap('only b');
    const found = await b.read();
    assert.equal(found.isIntact, false);
    await found.swap('created once more');
    await expectReading(a, 'created once more', true);
  },

  async 'a closed key rejects'({ voters }) {
    for (const key of voters) key.close();
    await assert.rejects(voters[0].read(), /closed/);
  },
};
