/** Opens the outputs of the log: `--log-outputs` and `--log-format`. */
import { appendFileSync, closeSync, openSync } from 'node:fs';
import { printable } from '../base/printable.ts';

export interface LogSink {
  write(line: string): void;
  close(): void;
}

/** Turns a JSON line into zap's console format, as etcd has it: time, level, caller, message, fields. */
export function consoleLine(json: string): string {
  try {
    const { level, ts, caller, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
    const rest = Object.keys(fields).length === 0 ? '' : `\t${printable(JSON.stringify(fields))}`;
    return `${String(ts)}\t${String(level)}\t${String(caller)}\t${printable(String(msg))}${rest}\n`;
  } catch {
    return json;
  }
}

/**
 * Opens stderr (also named 'default'), stdout, and files, to which it appends.
 * @throws errors of the file system
 */
export function openLogSink(outputs: readonly string[], format: 'json' | 'console'): LogSink {
  const files = outputs
    .filter((output) => !['default', 'stderr', 'stdout'].includes(output))
    .map((path) => openSync(path, 'a', 0o600));
  const toStdout = outputs.includes('stdout');
  const toStderr = outputs.length === 0 || outputs.includes('default') || outputs.includes('stderr');
  return {
    write(json) {
      const line = format === 'json' ? json : consoleLine(json);
      if (toStderr) process.stderr.write(line);
      if (toStdout) process.stdout.write(line);
      for (const file of files) appendFileSync(file, line);
    },
    close: () => files.forEach(closeSync),
  };
}
