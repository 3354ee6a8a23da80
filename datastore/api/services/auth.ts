/** The Auth service: users and roles. authorization/rules.ts says who may use it. */
import type { Effect } from '../../kv/auth/administration.ts';
import { ROOT, type PermissionType } from '../../kv/auth/types.ts';
import {
  errInvalidAuthMgmt,
  errPermissionNotGiven,
  errRoleNotFound,
  errUserNotFound,
} from '../../base/errors.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import { type Permission, Permission_Type } from '../generated/authpb/auth.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import type { Method } from '../grpc/types.ts';
import { hostOfClient } from '../grpc/client-info.ts';
import { unary } from './rpc.ts';

const service = 'etcdserverpb.Auth';

const permissionTypes: Readonly<Record<PermissionType, Permission_Type>> = {
  READ: Permission_Type.READ,
  WRITE: Permission_Type.WRITE,
  READWRITE: Permission_Type.READWRITE,
};

/** The permissions of the role root. */
const rootPermission = { type: 'READWRITE', key: '', end: '\0' } as const;

export function authService(context: ServiceContext): Method[] {
  const { auth } = context;
  const { accounts, administration: change } = auth;
  const header = (effect: Effect = null) => headerOf(context, effect ?? context.maintenance.revision());
  /** The response to a change has only a header. */
  const done = async (effect: Promise<Effect>) => ({ header: header(await effect) });

  return [
    unary(service, 'AuthEnable', pb.AuthEnableRequest, pb.AuthEnableResponse, () => done(change.enable())),
    unary(service, 'AuthDisable', pb.AuthDisableRequest, pb.AuthDisableResponse, () =>
      done(change.disable()),
    ),
    unary(service, 'AuthStatus', pb.AuthStatusRequest, pb.AuthStatusResponse, () => ({
      header: header(),
      enabled: auth.enabled,
      authRevision: auth.revision,
    })),
    unary(service, 'Authenticate', pb.AuthenticateRequest, pb.AuthenticateResponse, async (request, call) => {
      const token = await auth.authenticate(request.name, request.password, hostOfClient(call.client));
      return { header: header(), token };
    }),
    unary(service, 'UserAdd', pb.AuthUserAddRequest, pb.AuthUserAddResponse, ({ name, password, options }) =>
      done(change.addUser(name, options?.no_password === true ? null : password)),
    ),
    unary(service, 'UserGet', pb.AuthUserGetRequest, pb.AuthUserGetResponse, ({ name }) => {
      if (accounts.user(name) === undefined) throw errUserNotFound();
      return { header: header(), roles: accounts.rolesOf(name) };
    }),
    unary(service, 'UserList', pb.AuthUserListRequest, pb.AuthUserListResponse, () => ({
      header: header(),
      users: accounts.unsortedUsers().sort(),
    })),
    unary(service, 'UserDelete', pb.AuthUserDeleteRequest, pb.AuthUserDeleteResponse, ({ name }) =>
      done(change.deleteUser(name)),
    ),
    unary(
      service,
      'UserChangePassword',
      pb.AuthUserChangePasswordRequest,
      pb.AuthUserChangePasswordResponse,
      ({ name, password, hashedPassword }) =>
        done(change.changePassword(name, password, Buffer.from(hashedPassword, 'base64').toString())),
    ),
    unary(service, 'UserGrantRole', pb.AuthUserGrantRoleRequest, pb.AuthUserGrantRoleResponse, (request) =>
      done(change.grantRole(request.user, request.role)),
    ),
    unary(service, 'UserRevokeRole', pb.AuthUserRevokeRoleRequest, pb.AuthUserRevokeRoleResponse, (request) =>
      done(change.revokeRole(request.name, request.role)),
    ),
    unary(service, 'RoleAdd', pb.AuthRoleAddRequest, pb.AuthRoleAddResponse, ({ name }) =>
      done(change.addRole(name)),
    ),
    unary(service, 'RoleGet', pb.AuthRoleGetRequest, pb.AuthRoleGetResponse, ({ role }) => {
      if (!accounts.hasRole(role)) throw errRoleNotFound();
      const permissions = role === ROOT ? [rootPermission] : accounts.permissionsOf(role);
      const perm = permissions.map(({ type, key, end }) => ({
        permType: permissionTypes[type],
        key: Buffer.from(key, 'latin1'),
        range_end: Buffer.from(end, 'latin1'),
      }));
      return { header: header(), perm };
    }),
    unary(service, 'RoleList', pb.AuthRoleListRequest, pb.AuthRoleListResponse, () => ({
      header: header(),
      roles: accounts.unsortedRoles().sort(),
    })),
    unary(service, 'RoleDelete', pb.AuthRoleDeleteRequest, pb.AuthRoleDeleteResponse, ({ role }) =>
      done(change.deleteRole(role)),
    ),
    unary(
      service,
      'RoleGrantPermission',
      pb.AuthRoleGrantPermissionRequest,
      pb.AuthRoleGrantPermissionResponse,
      ({ name, perm }) => done(change.grantPermission(name, permissionOf(perm))),
    ),
    unary(
      service,
      'RoleRevokePermission',
      pb.AuthRoleRevokePermissionRequest,
      pb.AuthRoleRevokePermissionResponse,
      ({ role, key, range_end }) =>
        done(change.revokePermission(role, key.toString('latin1'), range_end.toString('latin1'))),
    ),
  ];
}

function permissionOf(permission: Permission | undefined) {
  if (permission === undefined) throw errPermissionNotGiven();
  const { permType, key, range_end } = permission;
  const types = Object.entries(permissionTypes) as [PermissionType, Permission_Type][];
  const type = types.find(([, number]) => number === permType)?.[0];
  if (type === undefined) throw errInvalidAuthMgmt();
  return { type, key: key.toString('latin1'), end: range_end.toString('latin1') };
}
