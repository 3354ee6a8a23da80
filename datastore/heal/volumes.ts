/**
 * Kubernetes deletes a volume when its claim is gone, or is bound to another. If a merge did that,
 * nobody has decided that the data may go. So such a volume is retained before a controller can release it.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { equal, itemsAt, string, textAt } from '../merge/tree.ts';
import { recoveryOf } from './attention/volumes.ts';
import { CLAIMS, usersOf } from './claims.ts';
import { nameOf, namespaceOf, withField } from './fields.ts';
import { inherits, losersOf } from './namesakes.ts';
import type { HealRule, Objects } from './rule.ts';

const VOLUMES = 'persistentvolumes/';

export type NeedsPerson = (path: string, what: string, cure: readonly string[]) => void;

const volumeOf = ({ tree }: DecodedObject): string => textAt(tree, 'spec', 'volumeName');

export class EndangeredVolumes {
  readonly #objects: Objects;
  readonly #needsPerson: NeedsPerson;
  /** By path, the versions that were merged. By the review, a write may have replaced them. */
  readonly #claims = new Map<string, readonly DecodedObject[]>();
  readonly #namesakes = new Map<string, readonly DecodedObject[]>();
  /** Claims that a peer has deleted, as they were shown last. */
  readonly #deleted = new Map<string, DecodedObject>();

  readonly rules: readonly HealRule[] = [
    {
      resource: CLAIMS,
      when: 'either',
      amend: ({ path, shown, arrived, versions }) => {
        if (versions().length > 0) this.#claims.set(path, versions());
        if (shown !== null && arrived === null) this.#deleted.set(path, shown);
        return null;
      },
      review: (path) => this.#reviewClaim(path),
    },
    {
      resource: '',
      when: 'conflict',
      runsEarly: true,
      amend: (arrival) => {
        const losers = losersOf(arrival).filter(({ kind }) => kind !== 'Job');
        if (losers.length === 0) return null;
        if (arrival.early !== null) return arrival.early.postpone();
        this.#namesakes.set(arrival.path, losers);
        return null;
      },
      review: (path) => this.#reviewOwner(path),
    },
  ];

  constructor(objects: Objects, needsPerson: NeedsPerson) {
    this.#objects = objects;
    this.#needsPerson = needsPerson;
  }

  /** Whether a client's write must wait, because it might release a volume that is about to be retained. */
  holdsBack(path: string): boolean {
    return this.#claims.size + this.#deleted.size > 0 && path.startsWith(VOLUMES);
  }

  #reviewClaim(path: string): void {
    const [versions = [], deleted] = [this.#claims.get(path), this.#deleted.get(path)];
    this.#claims.delete(path);
    this.#deleted.delete(path);
    const claim = this.#objects.get(path);
    for (const version of versions) {
      const remains = claim?.uid === version.uid && ['', volumeOf(version)].includes(volumeOf(claim));
      if (remains || isTerminating(version)) continue;
      // If another claim has won, the conflict itself raises the alarm.
      this.#retain(
        version,
        claim === null ? 'One site has deleted the claim while another changed it' : null,
      );
    }
    // Kubernetes keeps a claim while a pod uses it, but the site that deleted it did not know this pod.
    if (deleted !== undefined && claim?.uid !== deleted.uid && usersOf(this.#objects, deleted).length > 0)
      this.#retain(deleted, 'One site has deleted the claim while a pod at another used it');
  }

  /** The garbage collector deletes the claims of an object that has lost to a different one of its name. */
  #reviewOwner(path: string): void {
    const versions = this.#namesakes.get(path);
    if (versions === undefined) return;
    this.#namesakes.delete(path);
    const winner = this.#objects.get(path);
    for (const lost of versions) {
      if (lost.uid === winner?.uid || (winner !== null && inherits(winner, lost))) continue;
      for (const owner of [lost, ...this.#ownedBy(lost, 'statefulsets/')])
        for (const claim of this.#ownedBy(owner, CLAIMS))
          this.#retain(
            claim,
            `Two sites have each created the ${lost.kind} ${nameOf(lost)}, and the loser owned it`,
          );
    }
  }

  #ownedBy(owner: DecodedObject, resource: string): DecodedObject[] {
    return this.#find(resource, namespaceOf(owner), owner.uid).filter(({ tree }) =>
      itemsAt(tree, 'metadata', 'ownerReferences').some((one) => textAt(one, 'uid') === owner.uid),
    );
  }

  /** @param namespace '' for all */
  #find(resource: string, namespace: string, containing: string): DecodedObject[] {
    const paths = this.#objects.list(namespace === '' ? resource : `${resource}${namespace}/`, containing);
    return paths.flatMap((path) => this.#objects.get(path) ?? []);
  }

  /** @param why for the alarm; null: none is raised here */
  #retain(claim: DecodedObject, why: string | null): void {
    const path = VOLUMES + volumeOf(claim);
    const volume = this.#objects.get(path);
    if (volume === null || textAt(volume.tree, 'spec', 'claimRef', 'uid') !== claim.uid) return;
    const retained = withField(volume, ['spec', 'persistentVolumeReclaimPolicy'], string('Retain'));
    // With this annotation, the controller would offer the volume and its data to any other claim.
    const annotation = ['metadata', 'annotations', 'pv.kubernetes.io/bound-by-controller'];
    const reserved =
      textAt(volume.tree, ...annotation) === '' ? retained : withField(retained, annotation, undefined);
    if (!equal(reserved.tree, volume.tree)) this.#objects.write(path, reserved);
    if (why === null) return;
    const name = `${namespaceOf(claim)}/${nameOf(claim)}`;
    const what = `The volume ${nameOf(volume)} is retained without its claim ${name}. ${why}.`;
    this.#needsPerson(path, what, recoveryOf(volume));
  }
}
