import { limits } from '../../base/limits.ts';

/** Sizes of the journal's files and of its steps, in bytes. `limits.ts` explains them. */
export interface JournalSizes {
  readonly fileBytes: number;
  readonly firstStepBytes: number;
  readonly stepBytes: number;
  readonly sliceBytes: number;
  readonly reserveBytes: number;
  /** 0: no reserve file. */
  readonly reserveFileBytes: number;
  readonly batchBytes: number;
  readonly retryMs: number;
  readonly checkpointMinBytes: number;
}

export const defaultSizes: JournalSizes = {
  fileBytes: limits.journal_file_bytes,
  firstStepBytes: limits.journal_first_step_bytes,
  stepBytes: limits.journal_step_bytes,
  sliceBytes: limits.journal_slice_bytes,
  reserveBytes: limits.journal_reserve_bytes,
  reserveFileBytes: limits.journal_reserve_file_bytes,
  batchBytes: limits.journal_batch_bytes,
  retryMs: limits.journal_retry_ms,
  checkpointMinBytes: limits.checkpoint_min_bytes,
};
