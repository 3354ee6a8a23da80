/** Generates crds/ from the schemas of the operator and the fleet. */
import { dump } from 'js-yaml';
import { edgeSiteDefinition } from '../../datastore/fleet/hub/definition.ts';
import { BACKUP_PLURAL, backupDefinition } from '../../operator/resource/backup.ts';
import { GROUP, PLURAL, customResourceDefinition } from '../../operator/resource/edgestore.ts';

export function crds(): Map<string, string> {
  const header = '# Generated from operator/resource/ by npm run generate. Do not edit.\n';
  const definitions = { [PLURAL]: customResourceDefinition(), [BACKUP_PLURAL]: backupDefinition() };
  return new Map(
    Object.entries(definitions).map(([plural, definition]) => [
      `crds/${GROUP}_${plural}.yaml`,
      header + dump(definition, { lineWidth: 160, noRefs: true }),
    ]),
  );
}

/** Apart from the operator's, which its chart installs. */
export function fleetCrds(): Map<string, string> {
  const header = '# Generated from datastore/fleet/hub/definition.ts by npm run generate. Do not edit.\n';
  const text = header + dump(edgeSiteDefinition, { lineWidth: 160, noRefs: true });
  return new Map([[`crds/${GROUP}_${edgeSiteDefinition.spec.names.plural}.yaml`, text]]);
}
