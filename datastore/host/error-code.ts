import { constants } from 'node:os';

/** The code of a failed system call, such as ENOSPC. Node calls EDQUOT "Unknown system error -122". */
export function errorCode(error: unknown): string | undefined {
  const { code, errno } = (error ?? {}) as NodeJS.ErrnoException;
  return errno === -constants.errno.EDQUOT ? 'EDQUOT' : code;
}
