/** `spec.witness`, and the rules that refuse what the replicas would not start with. */
import { boolean, list, object, optional, text, type ValidationRule } from '../schema.ts';
import { secretName } from './fleet.ts';

export const witness = object(
  `A key in another store that lets either of two voters go on when the other fails. It makes the group a quorum
   group with two voters; further replicas do not vote. Requires an image of 0.9.0 or later.`,
  {
    hub: optional(
      boolean('Whether the witness is the hub of spec.fleet. It needs none of the other fields.'),
    ),
    endpoints: optional(
      list(
        'Client URLs of an etcd, or of an EdgeStore that is one replica or one quorum group.',
        text('A URL with a port, such as https://witness.example:2379.', {
          pattern: '^https?://([A-Za-z0-9][-A-Za-z0-9.]*|\\[[0-9a-fA-F:]+\\]):[0-9]{1,5}$',
          maxLength: 512,
        }),
        { maxItems: 16, rules: [{ rule: 'size(self) > 0', message: 'at least one endpoint is required' }] },
      ),
    ),
    key: optional(
      text('The key at the endpoints, such as /edgestore/witness/berlin. No other group may use it.', {
        // Kubernetes would expand $(POD_NAME), and give each voter a key of its own.
        pattern: '^[-A-Za-z0-9_./:]+$',
        maxLength: 512,
      }),
    ),
    caSecretName: optional(text('Name of a Secret whose key ca.crt verifies the endpoints.', secretName)),
    certificateSecretName: optional(
      text('Name of a Secret with a client certificate: tls.crt and tls.key.', secretName),
    ),
    userSecretName: optional(
      text(
        'Name of a Secret with username and password of a user who may read and write the key.',
        secretName,
      ),
    ),
  },
  {
    rules: [
      { rule: 'has(self.endpoints) != (has(self.hub) && self.hub)', message: 'set either endpoints or hub' },
      {
        rule: '!has(self.endpoints) || has(self.key)',
        message: 'endpoints need a key that no other group uses',
      },
      {
        rule:
          'has(self.endpoints) || !(has(self.key) || has(self.caSecretName) || ' +
          'has(self.certificateSecretName) || has(self.userSecretName))',
        message: 'hub takes neither a key nor Secrets: it knows the site by its certificate',
      },
      {
        rule:
          '!has(self.endpoints) || !(has(self.caSecretName) || has(self.certificateSecretName)) || ' +
          "self.endpoints.all(url, url.startsWith('https:'))",
        message: 'caSecretName and certificateSecretName need https endpoints',
      },
    ],
  },
);

const requires = (rule: string, message: string): ValidationRule => ({
  rule: `!has(self.witness) || ${rule}`,
  message,
  fieldPath: '.witness',
});

/** Rules of the whole spec. */
export const witnessRules: readonly ValidationRule[] = [
  requires(
    "!has(self.withoutQuorum) || self.withoutQuorum == 'stop'",
    'with a witness, withoutQuorum must be stop: only one voter goes on',
  ),
  requires('!has(self.voters) || self.voters == 2', 'with a witness, voters must be 2'),
  requires('self.writeAcks == 1', 'with a witness, writeAcks must be 1: a voter must be able to write alone'),
  requires(
    '(has(self.autoscaling) ? self.autoscaling.minReplicas : self.replicas) >= 2',
    'a witness needs at least two replicas',
  ),
  requires('has(self.witness.endpoints) || has(self.fleet)', 'witness.hub needs fleet'),
  requires(
    "!has(self.extraArgs) || self.extraArgs.all(a, !a.startsWith('--witness'))",
    'with a witness, extraArgs must have no --witness flags',
  ),
];
