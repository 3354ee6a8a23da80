/** The Auth service: users and roles. authorization/rules.ts says who may use it. */
import type { Effect } from '../../auth/administration.ts';
import { ROOT } from '../../auth/types.ts';
import type { PermissionType } from '../../auth/types.ts';
import {
  errInvalidAuthMgmt,
  errPermissionNotGiven,
  errRoleNotFound,
  errUserNotFound,
} from '../../base/errors.ts';
import { sortTextsInSteps } from '../../base/sort.ts';
import { encodeLargeList, nameItems } from '../codec/large-lists.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import { type Permission, Permission_Type } from '../generated/authpb/auth.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import type { Method } from '../grpc/types.ts';
import { hostOfClient } from '../grpc/client-info.ts';
import { LongLists } from './long-lists.ts';
import { decodeRequest, encodeFrame, unary } from './rpc.ts';
import type { MessageCodec, RequestCodec } from './rpc.ts';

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
  const lists = new LongLists(context);

  /** Only the quota limits the number of names, so they are sorted and encoded in steps. */
  const list = <A>(
    name: string,
    request: RequestCodec<object>,
    response: MessageCodec<A> & { fromPartial(fields: { header: pb.ResponseHeader }): A },
    unsorted: () => string[],
  ): Method => ({
    service,
    name,
    type: 'unary',
    async handle(bytes, call) {
      decodeRequest(request, `${name} request`, bytes);
      const names = await lists.collect(call, bytes, () => sortTextsInSteps(unsorted()));
      const frame = encodeFrame(response, response.fromPartial({ header: header() }));
      return context.slices.begin(encodeLargeList(frame, names, nameItems));
    },
  });

  return [
    unary(service, 'AuthEnable', pb.AuthEnableRequest, pb.AuthEnableResponse, async () => {
      const effect = await change.enable();
      return pb.AuthEnableResponse.fromPartial({ header: header(effect) });
    }),
    unary(service, 'AuthDisable', pb.AuthDisableRequest, pb.AuthDisableResponse, async () => {
      const effect = await change.disable();
      return pb.AuthDisableResponse.fromPartial({ header: header(effect) });
    }),
    unary(service, 'AuthStatus', pb.AuthStatusRequest, pb.AuthStatusResponse, () =>
      pb.AuthStatusResponse.fromPartial({
        header: header(),
        enabled: auth.enabled,
        authRevision: auth.revision,
      }),
    ),
    unary(
      service,
      'Authenticate',
      pb.AuthenticateRequest,
      pb.AuthenticateResponse,
      async ({ name, password }, { client }) => {
        const token = await auth.authenticate(name, password, hostOfClient(client));
        return pb.AuthenticateResponse.fromPartial({ header: header(), token });
      },
    ),
    unary(service, 'UserAdd', pb.AuthUserAddRequest, pb.AuthUserAddResponse, async (request) => {
      const effect = await change.addUser(
        request.name,
        request.options?.no_password === true ? null : request.password,
      );
      return pb.AuthUserAddResponse.fromPartial({ header: header(effect) });
    }),
    unary(service, 'UserGet', pb.AuthUserGetRequest, pb.AuthUserGetResponse, ({ name }) => {
      if (accounts.user(name) === undefined) throw errUserNotFound();
      return pb.AuthUserGetResponse.fromPartial({ header: header(), roles: accounts.rolesOf(name) });
    }),
    list('UserList', pb.AuthUserListRequest, pb.AuthUserListResponse, () => accounts.unsortedUsers()),
    unary(service, 'UserDelete', pb.AuthUserDeleteRequest, pb.AuthUserDeleteResponse, async ({ name }) => {
      const effect = await change.deleteUser(name);
      return pb.AuthUserDeleteResponse.fromPartial({ header: header(effect) });
    }),
    unary(
      service,
      'UserChangePassword',
      pb.AuthUserChangePasswordRequest,
      pb.AuthUserChangePasswordResponse,
      async ({ name, password, hashedPassword }) => {
        const effect = await change.changePassword(
          name,
          password,
          Buffer.from(hashedPassword, 'base64').toString(),
        );
        return pb.AuthUserChangePasswordResponse.fromPartial({ header: header(effect) });
      },
    ),
    unary(
      service,
      'UserGrantRole',
      pb.AuthUserGrantRoleRequest,
      pb.AuthUserGrantRoleResponse,
      async ({ user, role }) => {
        const effect = await change.grantRole(user, role);
        return pb.AuthUserGrantRoleResponse.fromPartial({ header: header(effect) });
      },
    ),
    unary(
      service,
      'UserRevokeRole',
      pb.AuthUserRevokeRoleRequest,
      pb.AuthUserRevokeRoleResponse,
      async ({ name, role }) => {
        const effect = await change.revokeRole(name, role);
        return pb.AuthUserRevokeRoleResponse.fromPartial({ header: header(effect) });
      },
    ),
    unary(service, 'RoleAdd', pb.AuthRoleAddRequest, pb.AuthRoleAddResponse, async ({ name }) => {
      const effect = await change.addRole(name);
      return pb.AuthRoleAddResponse.fromPartial({ header: header(effect) });
    }),
    unary(service, 'RoleGet', pb.AuthRoleGetRequest, pb.AuthRoleGetResponse, ({ role }) => {
      if (!accounts.hasRole(role)) throw errRoleNotFound();
      const permissions = role === ROOT ? [rootPermission] : accounts.permissionsOf(role);
      return pb.AuthRoleGetResponse.fromPartial({
        header: header(),
        perm: permissions.map(({ type, key, end }) => ({
          permType: permissionTypes[type],
          key: Buffer.from(key, 'latin1'),
          range_end: Buffer.from(end, 'latin1'),
        })),
      });
    }),
    list('RoleList', pb.AuthRoleListRequest, pb.AuthRoleListResponse, () => accounts.unsortedRoles()),
    unary(service, 'RoleDelete', pb.AuthRoleDeleteRequest, pb.AuthRoleDeleteResponse, async ({ role }) => {
      const effect = await change.deleteRole(role);
      return pb.AuthRoleDeleteResponse.fromPartial({ header: header(effect) });
    }),
    unary(
      service,
      'RoleGrantPermission',
      pb.AuthRoleGrantPermissionRequest,
      pb.AuthRoleGrantPermissionResponse,
      async ({ name, perm }) => {
        if (perm === undefined) throw errPermissionNotGiven();
        const effect = await change.grantPermission(name, permissionOf(perm));
        return pb.AuthRoleGrantPermissionResponse.fromPartial({ header: header(effect) });
      },
    ),
    unary(
      service,
      'RoleRevokePermission',
      pb.AuthRoleRevokePermissionRequest,
      pb.AuthRoleRevokePermissionResponse,
      async ({ role, key, range_end }) => {
        const effect = await change.revokePermission(
          role,
          key.toString('latin1'),
          range_end.toString('latin1'),
        );
        return pb.AuthRoleRevokePermissionResponse.fromPartial({ header: header(effect) });
      },
    ),
  ];
}

function permissionOf({ permType, key, range_end }: Permission) {
  const types = Object.entries(permissionTypes) as [PermissionType, Permission_Type][];
  const type = types.find(([, number]) => number === permType)?.[0];
  if (type === undefined) throw errInvalidAuthMgmt();
  return { type, key: key.toString('latin1'), end: range_end.toString('latin1') };
}
