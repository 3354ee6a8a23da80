/**
 * The changes of members that clients ask for. A quorum group adds etcd's rules to those of the store: learners
 * wait for their promotion, and --strict-reconfig-check. Replicas that join or leave by themselves do not pass here.
 */
import type { ClusterOperations } from '../api/backend.ts';
import { rethrowBug } from '../base/assert.ts';
import { errLearnerNotReady, errMemberNotEnoughStarted, errUnhealthy } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { until } from '../group/handover.ts';
import type { GroupMemberStatus } from '../group/status.ts';
import { isMajority } from '../group/terms.ts';
import type { ConfiguredMember } from '../replication/membership/configuration.ts';
import type { ListedMember } from '../store/members.ts';
import type { ReplicaParts } from './replica-parts.ts';

export class MemberChanges implements ClusterOperations {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly #parts: ReplicaParts;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    this.clusterId = parts.store.cluster.clusterId;
    this.memberId = parts.store.cluster.memberId;
  }

  members(): readonly ListedMember[] {
    return this.#parts.store.cluster.members();
  }

  update(id: bigint, peerURLs: readonly string[]): Promise<readonly ListedMember[]> {
    return this.#parts.store.cluster.update(id, peerURLs);
  }

  /** Outside a quorum group there is no vote to withhold. kubeadm takes a member that is no learner as promoted. */
  async add(peerURLs: readonly string[], isLearner: boolean): ReturnType<ClusterOperations['add']> {
    const { store, replication } = this.#parts;
    const voters = this.#voters;
    if (voters.length > 1) this.#checkQuorum(voters, voters.length + 1);
    const added = await store.cluster.add(peerURLs, isLearner && store.entries.isUsed);
    // The primary must know that it is a learner before its replica starts.
    if (added.member.isLearner) await replication.waitForConnected(limits.learner_change_ms);
    return added;
  }

  async remove(id: bigint): Promise<readonly ListedMember[]> {
    const { cluster } = this.#parts.store;
    const leaver = this.#voters.find((voter) => voter.id === id);
    // A voter that is down is no part of the present quorum.
    if (leaver !== undefined && this.#connectedMs(leaver) !== null) this.#checkRemoval(leaver);
    const members = await cluster.remove(id);
    // A later member with the same URLs has the same id. The removal stands even if this write fails.
    if (id !== this.memberId) cluster.setAwaitsPromotion(id, false).catch(rethrowBug);
    return members;
  }

  /** The member votes afterwards, unless the group has all its voters. */
  async promote(id: bigint): Promise<readonly ListedMember[]> {
    const { store, replication, host } = this.#parts;
    const learner = this.#configured.find((member) => member.id === id);
    if (learner === undefined || !store.cluster.awaitsPromotion(id)) return store.cluster.promote(id);
    if (!this.#hasCaughtUp(learner)) throw errLearnerNotReady();
    await store.cluster.setAwaitsPromotion(id, false);
    const isDone = (): boolean =>
      this.#inGroup(learner) === undefined ||
      this.#voters.some((voter) => voter.id === id) ||
      this.#voters.length >= store.entries.lineage.votersMax;
    await Promise.all([
      replication.waitForConnected(limits.learner_change_ms),
      until(host.clock, isDone, limits.learner_change_ms),
    ]);
    return this.members();
  }

  #hasCaughtUp(member: ConfiguredMember): boolean {
    const role = this.#inGroup(member)?.role;
    if (role !== undefined) return role === 'follower' || role === 'relaying' || role === 'primary';
    return this.#parts.replication
      .peers()
      .some(({ name, connected, state }) => name === member.name && connected && state === 'ready');
  }

  #checkRemoval(leaver: ConfiguredMember): void {
    const { cluster } = this.#parts.store;
    const staying = this.#voters.filter(({ id }) => id !== leaver.id);
    if (staying.length > 0) return this.#checkQuorum(staying, staying.length);
    const heirs = this.#configured.filter(
      (member) => member.id !== leaver.id && this.#inGroup(member) !== undefined,
    );
    if (heirs.length > 0 && heirs.every(({ id }) => cluster.awaitsPromotion(id)))
      throw errMemberNotEnoughStarted();
  }

  /** @throws errUnhealthy unless those of `voters` that have been connected for a while are a majority of `count` */
  #checkQuorum(voters: readonly ConfiguredMember[], count: number): void {
    const { settings, log } = this.#parts;
    const unsteady = voters.filter((voter) => (this.#connectedMs(voter) ?? 0) < limits.steady_voter_ms);
    if (!settings.strictReconfigCheck || isMajority(voters.length - unsteady.length, count)) return;
    // Clients compare the text of etcd's error, so only the log can name the cause.
    log.warn('refusing to change the members, because voters are down or have just connected', {
      voters: unsteady.map(({ name }) => name),
    });
    throw errUnhealthy();
  }

  /** null if the member is out of reach. The link of a machine that has lost its power stays for a while. */
  #connectedMs(member: ConfiguredMember): number | null {
    if (member.id === this.memberId) return Infinity;
    return this.#inGroup(member)?.inReach === true
      ? this.#parts.replication.gossip.connectedMs(member.id)
      : null;
  }

  #inGroup({ name }: ConfiguredMember): GroupMemberStatus | undefined {
    return this.#parts.replication.group?.status.members.find((member) => member.name === name);
  }

  get #configured(): readonly ConfiguredMember[] {
    return this.#parts.store.membership.configuration.members;
  }

  /** Empty outside a quorum group. */
  get #voters(): ConfiguredMember[] {
    const { isUsed, lineage } = this.#parts.store.entries;
    return this.#configured.filter(
      ({ slot }) => isUsed && lineage.voters.some((voter) => voter.slot === slot),
    );
  }
}
