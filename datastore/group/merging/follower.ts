/** A follower in a merging group. Its records come by gossip, and all that it holds may be shown. */
import type { CopyRules } from '../../store/group-port.ts';
import { Follower } from '../follower.ts';
import type { SessionMessage } from '../messages.ts';

export class MergingFollower extends Follower {
  /** The first piece that waited at the last tick. */
  #waitedAtTick: unknown;

  join(): void {
    this.send({ type: 'join', session: this.session, ...this.copy.position });
  }

  override receive(message: SessionMessage): void {
    if (message.type !== 'feed') super.receive(message);
    else if (this.isOf(message)) this.copy.add(message);
  }

  override tick(): void {
    const { links, mesh } = this.parts;
    super.tick();
    // The primary pushes no sync batch that it has taken.
    const first = this.copy.firstWaiting;
    if (first !== undefined && first === this.#waitedAtTick) links.pull(mesh.via(this.primary));
    this.#waitedAtTick = first;
  }

  protected rules(): CopyRules {
    return this.parts.store.mergingRules((pieces, round) => {
      if (this.hasEnded) return;
      this.send({ type: 'confirm', session: this.session, pieces });
      this.reach(round);
    });
  }
}
