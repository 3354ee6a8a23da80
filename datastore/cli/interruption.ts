/** Resolves on a signal to end, and when the parent process is gone: npm's shell does not pass signals on. */
export function interruption(): Promise<'interrupted'> {
  return new Promise((done) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
      process.once(signal, () => done('interrupted'));
    const parent = process.ppid;
    setInterval(() => {
      if (process.ppid !== parent) done('interrupted');
    }, 500).unref();
  });
}
