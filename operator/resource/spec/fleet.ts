/** `spec.fleet`: the Kubernetes cluster that uses this store is a site of a fleet. */
import { boolean, object, optional, text } from '../schema.ts';

export const secretName = { pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$', maxLength: 253 };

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
      secretName,
    ),
    site: optional(
      text('Name of this site in the fleet. Needed with an enrolment token, from `edgestore fleet token`.', {
        pattern: '^[a-z0-9]+(-[a-z0-9]+)*$',
        maxLength: 40,
      }),
    ),
    apiserver: optional(
      object(
        `The kube-apiserver that uses this store. What the hub sends is written through it, so that its
         validation, admission and encryption apply. Without it, objects are written into the store.`,
        {
          kubeconfigSecretName: text(
            `Name of a Secret in the same namespace whose key kubeconfig gives the rights of cluster-admin.
             The replicas serve without it, so it may be created later.`,
            secretName,
          ),
          logs: optional(boolean('Answer `kubectl logs` at the hub. Defaults to false.')),
          sendEncrypted: optional(
            boolean('Also send what the apiserver encrypts to the hub. Defaults to false.'),
          ),
        },
      ),
    ),
  },
);
