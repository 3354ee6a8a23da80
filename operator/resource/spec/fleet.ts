/** `spec.fleet`: the Kubernetes cluster that uses this store is a site of a fleet. */
import { object, text } from '../schema.ts';

export const fleet = object(
  `Links this store to the hub of a fleet, which then shows and edits the Kubernetes objects in it. Removing
   this field does not end the link: run \`edgestore fleet leave\` in a replica afterwards.`,
  {
    hub: text('URL of the hub, for example wss://hub.example:2390.', {
      pattern: '^wss://([A-Za-z0-9][-A-Za-z0-9.]*|\\[[0-9a-fA-F:]+\\])(:[0-9]{1,5})?/?$',
      maxLength: 512,
    }),
    tokenSecretName: text(
      `Name of a Secret in the same namespace whose key token has what \`edgestore fleet add\` has printed.
       The replicas serve without it, and it may be deleted once the site has joined.`,
      { pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', maxLength: 253 },
    ),
  },
);
