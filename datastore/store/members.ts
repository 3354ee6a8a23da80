/**
 * etcd's Cluster service for one replica. The membership lists the members. Each of them publishes its name
 * and client URLs under a system key, `member/<id, hex>`, as etcd publishes a member's attributes.
 * `learner/<id, hex>` exists from `member add --learner` in a quorum group until `member promote`.
 */
import { errMemberNotFound, errMemberNotLearner } from '../base/errors.ts';
import {
  adding,
  evicting,
  removing,
  updating,
  type Configuration,
} from '../replication/membership/configuration.ts';
import type { ForcedRemovals } from '../replication/membership/forced-removals.ts';
import type { Membership } from '../replication/membership/membership.ts';
import { Space, type Write } from '../replication/types.ts';
import type { CommitSystem, SystemSpacePort } from './system.ts';

export interface MemberInfo {
  readonly id: bigint;
  /** The name in the configuration, by which the peers know the member. */
  readonly name: string;
  /** --name, if that is another one, as after a host has been renamed. Clients see this one. */
  readonly newName?: string;
  readonly slot: number;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  /** --client-discovery=all: clients that discover endpoints may use the other members, too. */
  readonly offersOthers?: boolean;
}

/** A member as clients see it. */
export interface ListedMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
}

interface Published {
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** Absent if the member runs a release that does not drain when it is about to be removed. */
  readonly drainsOnRequest?: true;
}

/** How members are removed once this replica has links to them: server/lifecycle/removal.ts. */
export interface SafeRemoval {
  /** Drains the member if it runs, and removes it. @throws EtcdError */
  remove(id: bigint): Promise<Configuration>;
  /** Only drains it, for a removal by force. @throws EtcdError */
  takeOverData(id: bigint): Promise<void>;
}

const PREFIX = 'member/';
const learnerKey = (id: bigint): string => `learner/${id.toString(16)}`;

/** Whether a write publishes the attributes of a member. */
export const isPublication = ({ space, key }: Pick<Write, 'space' | 'key'>): boolean =>
  space === Space.system && key.startsWith(PREFIX);

export class Members {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  safeRemoval: SafeRemoval | null = null;
  readonly #self: MemberInfo;
  readonly #membership: Membership;
  readonly #forced: ForcedRemovals;
  readonly #idOf: (peerURLs: readonly string[]) => bigint;
  readonly #space: SystemSpacePort;
  readonly #commit: CommitSystem;
  readonly #isInGroup: (slot: number) => boolean;
  readonly #isVoter: (slot: number) => boolean;

  /**
   * @param idOf the id for a new member with these URLs
   * @param isInGroup whether the member in a slot shares this replica's history
   * @param isVoter false for a member of a quorum group that does not vote
   */
  constructor(
    membership: Membership,
    forced: ForcedRemovals,
    self: MemberInfo,
    idOf: (peerURLs: readonly string[]) => bigint,
    space: SystemSpacePort,
    commit: CommitSystem,
    isInGroup: (slot: number) => boolean,
    isVoter: (slot: number) => boolean = () => true,
  ) {
    this.clusterId = BigInt(`0x${membership.clusterId}`);
    this.memberId = self.id;
    this.#self = self;
    this.#membership = membership;
    this.#forced = forced;
    this.#idOf = idOf;
    this.#space = space;
    this.#commit = commit;
    this.#isInGroup = isInGroup;
    this.#isVoter = isVoter;
  }

  /**
   * The members as this replica knows them, sorted by id as in etcd. Each has a history of its own, so a
   * client must not move to another one unawares. The others are therefore listed as learners, which Sync of
   * etcd's client leaves out, while etcdctl still shows and reaches them. Members of this replica's group
   * share its history, and are learners only if they do not vote.
   */
  members(): readonly ListedMember[] {
    const { configuration } = this.#membership;
    const slots = new Map(configuration.members.map(({ id, slot }) => [id, slot]));
    return this.#list(configuration).map((member) => {
      const slot = slots.get(member.id)!;
      const isInGroup = member.id === this.memberId || this.#isInGroup(slot);
      const isLearner = isInGroup ? !this.#isVoter(slot) : member.isLearner || this.#mayBeLearner(member);
      return { ...member, isLearner };
    });
  }

  #mayBeLearner({ id, name }: ListedMember): boolean {
    return this.#self.offersOthers !== true && id !== this.memberId && name !== '';
  }

  /** Publishes the name and client URLs of this replica, if they have changed. */
  async publish(): Promise<void> {
    const { key, value } = this.#publication();
    const known = this.#space.get(key);
    if (known === null || !value.equals(known)) await this.publishAgain();
  }

  /** Publishes them even if they have not changed. */
  publishAgain(): Promise<void> {
    return this.#commit([this.#publication()]);
  }

  #publication(): Write & { readonly value: Buffer } {
    const value = Buffer.from(JSON.stringify(this.#ownAttributes));
    return { space: Space.system, key: PREFIX + this.memberId.toString(16), value, lease: 0n };
  }

  get #ownAttributes(): Published {
    const { name, newName = name, clientURLs } = this.#self;
    return { name: newName, clientURLs, drainsOnRequest: true };
  }

  /** Whether the member must get no vote in its quorum group, because it was added as a learner. */
  awaitsPromotion(id: bigint): boolean {
    return this.#space.get(learnerKey(id)) !== null;
  }

  async setAwaitsPromotion(id: bigint, awaits: boolean): Promise<void> {
    if (awaits === this.awaitsPromotion(id)) return;
    const value = awaits ? Buffer.from('1') : null;
    await this.#commit([{ space: Space.system, key: learnerKey(id), value, lease: 0n }]);
  }

  /** Adds a member before its replica starts. */
  async add(
    peerURLs: readonly string[],
    awaitsPromotion = false,
  ): Promise<{ member: ListedMember; members: readonly ListedMember[] }> {
    const id = this.#idOf(peerURLs);
    const change = adding({ id, name: '', slot: null, peerURLs: [...peerURLs].sort() });
    if (awaitsPromotion !== this.awaitsPromotion(id)) {
      // The id follows from the URLs, so a request that must fail could mark an existing member.
      change(this.#membership.configuration);
      await this.setAwaitsPromotion(id, awaitsPromotion);
    }
    const made = await this.#membership.propose(change);
    const members = this.#list(made);
    const member = members.find((m) => m.id === id);
    if (member === undefined) throw errMemberNotFound();
    return { member, members };
  }

  /** False if the member has published that it runs an earlier release. */
  drainsOnRequest(id: bigint): boolean {
    const published = this.#published(id);
    return id === this.memberId || published === undefined || published.drainsOnRequest === true;
  }

  /** Removes a member for good. If it runs, it is drained first. */
  async remove(id: bigint): Promise<readonly ListedMember[]> {
    return this.safeRemoval === null
      ? this.removeUndrained(id)
      : this.#list(await this.safeRemoval.remove(id));
  }

  /** Removes a member for good. Writes that only it holds are lost. */
  async removeUndrained(id: bigint): Promise<readonly ListedMember[]> {
    return this.#list(await this.#membership.proposeAgainst(id, removing(id)));
  }

  /** Removes the log of a member. The member keeps its slot and may return as a new incarnation. */
  async evict(id: bigint): Promise<readonly ListedMember[]> {
    return this.#list(await this.#membership.proposeAgainst(id, evicting(id)));
  }

  /**
   * Removes members without the consent of a majority, for when a majority's disks are lost. If they were
   * removed already, but run as another part of the cluster, this decides to keep the part of this replica.
   */
  async forceRemove(ids: readonly bigint[]): Promise<readonly ListedMember[]> {
    const removed = new Set(this.#forced.members.map(({ id }) => BigInt(`0x${id}`)));
    const listed = ids.filter((id) => !removed.has(id));
    return this.#list(await this.#membership.forceRemove(listed, this.#forced.otherNumber));
  }

  async update(id: bigint, peerURLs: readonly string[]): Promise<readonly ListedMember[]> {
    return this.#list(await this.#membership.propose(updating(id, peerURLs)));
  }

  /** Changes nothing. It succeeds for a member that is listed as a learner: kubeadm waits for that. */
  async promote(id: bigint): Promise<readonly ListedMember[]> {
    const member = this.members().find((m) => m.id === id);
    if (member === undefined) throw errMemberNotFound();
    if (!this.#mayBeLearner(member)) throw errMemberNotLearner();
    return this.#list(this.#membership.configuration);
  }

  #list(configuration: Configuration): ListedMember[] {
    return configuration.members
      .map(({ id, peerURLs }) => {
        const published = id === this.memberId ? this.#ownAttributes : this.#published(id);
        // As in etcd, a member has no name until it has published its attributes.
        return {
          id,
          name: published?.name ?? '',
          peerURLs,
          clientURLs: published?.clientURLs ?? [],
          isLearner: this.awaitsPromotion(id),
        };
      })
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  #published(id: bigint): Published | undefined {
    const value = this.#space.get(PREFIX + id.toString(16));
    return value === null ? undefined : parsePublished(Buffer.from(value).toString('utf8'));
  }
}

/** @returns undefined for a malformed value, which only a faulty replica writes */
function parsePublished(text: string): Published | undefined {
  try {
    const published = JSON.parse(text) as Published | null;
    const urls: unknown = published?.clientURLs;
    const isWellFormed =
      Array.isArray(urls) && [published!.name, ...urls].every((s) => typeof s === 'string');
    return isWellFormed ? published! : undefined;
  } catch {
    return undefined;
  }
}
