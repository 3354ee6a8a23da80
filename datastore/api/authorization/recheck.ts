import type { Auth } from '../../auth/auth.ts';
import type { RpcCall } from '../grpc/types.ts';

/**
 * Calls `check` after changes of users and roles, until the call ends. Changes that arrive while it runs
 * cause one further run. @param check must not reject
 */
export function recheckAfterChanges(auth: Auth, call: RpcCall, check: () => Promise<void>): void {
  let isChanged = false;
  let isRunning = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    while (isChanged && !call.ended) {
      isChanged = false;
      await check();
    }
    isRunning = false;
  };
  call.onEnded(
    auth.onChange(() => {
      isChanged = true;
      if (!isRunning) void run();
    }),
  );
}
