/** The names of etcd's buckets. */
export const Bucket = {
  keys: 'key',
  leases: 'lease',
  meta: 'meta',
  alarms: 'alarm',
  cluster: 'cluster',
  members: 'members',
  removedMembers: 'members_removed',
  auth: 'auth',
  users: 'authUsers',
  roles: 'authRoles',
} as const;

/** Keys in the bucket `meta`. */
export const MetaKey = {
  scheduledCompaction: 'scheduledCompactRev',
  finishedCompaction: 'finishedCompactRev',
  storageVersion: 'storageVersion',
} as const;
