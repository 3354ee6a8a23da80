/** Breaches of the rules of a witness, which `npm run simulate -- --witnesses` must find. */
import type { Defect } from './defects.ts';

const WITNESS = 'datastore/group/witness/witness.ts';
const ON_READING = 'this.#newest = value ?? this.#newest;';

const grantIf = (condition: string): Defect['edit'] => [
  ON_READING,
  `if (${condition} && value && namesOnly(value, this.#disk)) this.#claim = { ...value, isGranted: true }; ${ON_READING}`,
];

export const witnessDefects: readonly Defect[] = [
  {
    name: 'witness: a voter goes on alone because the other said that it stops',
    file: WITNESS,
    edit: [
      'return this.#needsClaim && this.hasClaim;',
      "return this.#needsClaim && (this.hasClaim || this.#parts.roster.fellows[0]?.standing?.role === 'stopped');",
    ],
  },
  {
    name: 'witness: a voter that the key does not name claims it',
    file: WITNESS,
    edit: ['value?.inSync.includes(disk) === true', 'value !== undefined'],
  },
  {
    name: 'witness: the key is written without a comparison',
    file: 'datastore/testing/simulation/groups/witness.ts',
    edit: ['if (this.#stored !== seen) return;', ''],
  },
  {
    name: 'witness: a claim without a reply counts as granted',
    file: WITNESS,
    edit: [ON_READING, `if (claim && !verdict) claim.isGranted = true; ${ON_READING}`],
  },
  {
    name: 'witness: a follower goes on alone without a new term',
    file: 'datastore/group/quorum/election.ts',
    edit: [
      'this.term = termAbove(',
      'if (voters.length > 1 || own.entry.index === 0) this.term = termAbove(',
    ],
  },
  {
    name: 'witness: a voter keeps its claim while it adds the other',
    file: WITNESS,
    edit: ['this.#claim = null;\n        return contact.swap', 'return contact.swap'],
  },
  {
    name: 'witness: a reading revives a claim that was given up',
    file: WITNESS,
    edit: grantIf('this.#newest !== null'),
  },
  {
    name: 'witness: a voter that has restarted relies on its earlier claim',
    file: WITNESS,
    edit: grantIf('this.#newest === null && value?.epoch > 1'),
  },
  {
    name: 'witness: the other voter is added before it has caught up',
    file: WITNESS,
    edit: ['partner.holdsAll && !this.#needsClaim', 'partner.voter && this.#parts.roster.heard.length > 0'],
  },
  {
    name: 'witness: a vote does not compare the entries',
    file: 'datastore/store/lineage.ts',
    edit: ['a.term - b.term || a.index - b.index', '0 * (a.index - b.index)'],
  },
  {
    name: 'witness: a primary that is not alone reads without a confirmation',
    file: 'datastore/group/router.ts',
    edit: ['(primary.confirmsFirst) await primary.confirmation()', '(primary.confirmsFirst) break'],
  },
];
