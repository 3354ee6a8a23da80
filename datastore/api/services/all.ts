/** All services of the client port. */
import { guarded } from '../authorization/guard.ts';
import type { ServiceContext } from '../context.ts';
import type { Method } from '../grpc/types.ts';
import { authService } from './auth.ts';
import { clusterService } from './cluster.ts';
import { electionService } from './election.ts';
import { healthService } from './health.ts';
import { withHistoryReport } from './history-report.ts';
import { kvService } from './kv.ts';
import { leaseService } from './lease.ts';
import { lockService } from './lock.ts';
import { maintenanceService } from './maintenance.ts';
import { reflectionService } from './reflection.ts';
import { watchService } from './watch.ts';

export function allMethods(context: ServiceContext): Method[] {
  const methods = [
    ...kvService(context),
    ...watchService(context),
    ...leaseService(context),
    ...clusterService(context),
    ...maintenanceService(context).map((method) => withHistoryReport(method, context)),
    ...authService(context),
    ...lockService(context),
    ...electionService(context),
  ].map((method) => guarded(method, context));
  const names = new Set(methods.map(({ service }) => service));
  const served = [...methods, ...healthService(context.serving, names)];
  return [
    ...served,
    ...reflectionService([...new Set(served.map(({ service }) => service)), ...reflectionNames]),
  ];
}

const reflectionNames = ['grpc.reflection.v1.ServerReflection', 'grpc.reflection.v1alpha.ServerReflection'];

/** Services that are available even while the replica does not serve. */
export const alwaysServed: ReadonlySet<string> = new Set(['grpc.health.v1.Health', ...reflectionNames]);
