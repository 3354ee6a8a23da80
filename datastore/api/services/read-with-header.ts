import { type ServiceContext, headerOf } from '../context.ts';

/**
 * Like `readDurable`, with the header for the response. It names the revision at which `read` began, and not
 * that of the later writes which have become durable together with it.
 */
export async function readWithHeader<T>(
  context: ServiceContext,
  read: () => T | Promise<T>,
): Promise<{ header: ReturnType<typeof headerOf>; result: T }> {
  const { maintenance, readDurable } = context;
  let revision = 0;
  const result = await readDurable(() => {
    revision = maintenance.appliedRevision();
    return read();
  });
  // With a full disk, what was read may not become visible.
  return { header: headerOf(context, Math.min(revision, maintenance.revision())), result };
}
