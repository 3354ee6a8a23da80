/**
 * Generates the files of the chart: values, dashboards, alert rules, the CRDs and the roles of the operator.
 */
import { monitoringFiles } from '../../charts/monitoring/files.ts';
import { valuesFiles } from '../../charts/values/files.ts';
import { hubApiserverFlags, hubEgressConfiguration } from '../../datastore/fleet/hub/apiserver-flags.ts';
import { ownNamespaceRules, resourceRules, type PolicyRule } from '../../operator/rbac.ts';
import { crds } from './crds.ts';

const header = (source: string): string =>
  `{{- /* Generated from ${source} by npm run generate. Do not edit. */ -}}\n`;

/** Returns the contents by path. */
export function chart(): Map<string, string> {
  const definitions = [...crds().values()].map(crdTemplate).join('\n---\n');
  return new Map([
    ...monitoringFiles(),
    ...valuesFiles(),
    [
      'charts/edgestore/templates/crds.yaml',
      `${header('crds/')}{{- if .Values.crds.enabled }}\n${definitions}\n{{- end }}\n`,
    ],
    [
      'charts/edgestore/templates/_rules.tpl',
      header('operator/rbac.ts') +
        ruleTemplate('edgestore.resourceRules', resourceRules) +
        ruleTemplate('edgestore.ownNamespaceRules', ownNamespaceRules),
    ],
    ['charts/edgestore-hub/templates/_apiserver.tpl', hubTemplates()],
  ]);
}

function hubTemplates(): string {
  const flags = hubApiserverFlags('/etc/hub/config/egress.yaml').map((flag) => `- ${flag}\n`);
  return (
    header('datastore/fleet/hub/apiserver-flags.ts') +
    `{{- define "hub.apiserverFlags" -}}\n${flags.join('')}{{- end }}\n` +
    `{{- define "hub.egressConfiguration" -}}\n${hubEgressConfiguration}{{- end }}\n`
  );
}

/**
 * Turns a CRD into a template: adds labels and annotations, and escapes braces.
 * @throws Error if the metadata of the CRD has more than a name
 */
export function crdTemplate(crd: string): string {
  const lines = crd
    .replaceAll('{{', '{{ "{{" }}')
    .split('\n')
    .filter((line) => !line.startsWith('#') && line !== '---');
  const at = lines.indexOf('metadata:');
  if (
    at < 0 ||
    lines.some((line, i) => i > at && /^ {2}(annotations|labels):/.test(line) && i < lines.indexOf('spec:'))
  )
    throw new Error('the metadata of a CRD must have a name and nothing else');
  lines.splice(
    at + 1,
    0,
    '  labels:',
    '    {{- include "edgestore.labels" . | nindent 4 }}',
    '  {{- if .Values.crds.keep }}',
    '  annotations:',
    '    helm.sh/resource-policy: keep',
    '  {{- end }}',
  );
  return lines.join('\n').trimEnd();
}

/** A named template with the rules of a role. */
function ruleTemplate(name: string, rules: readonly PolicyRule[]): string {
  const items = rules.map(
    ({ apiGroups, resources, verbs }) =>
      `- apiGroups: ${JSON.stringify(apiGroups)}\n` +
      `  resources: ${JSON.stringify(resources)}\n` +
      `  verbs: ${JSON.stringify(verbs)}\n`,
  );
  return `{{- define "${name}" }}\n${items.join('')}{{- end }}\n`;
}
