import type { PolicyVerb } from '../../../src/machine/commands/policy.js'
import {
  AccessVerb,
  ClaimMode,
  ClaimRole,
  type LockkeeperService,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { AnyMethod, RequestTo } from '../../../src/protocol/methods.js'
import { PLAIN_CLAIM, PLAIN_FINISH, PLAIN_RELEASE } from './plain.js'

export const KEY = 7
export const SESSION = { id: 1, key: KEY }
const NUMBERS = { session: SESSION, slot: 0, seq: 1 }
const POLICY = { enabled: true, roles: [], users: [], tokens: [] }

/** A request of each call, and the permission that it needs. `undefined`: none beyond a role. */
export const CALLS: {
  readonly [M in Extract<AnyMethod, keyof typeof LockkeeperService>]: readonly [
    request: RequestTo<M>,
    verb: PolicyVerb | undefined,
  ]
} = {
  openSession: [{ key: 8, ttlMs: 1_000, label: '' }, undefined],
  keepAlive: [{ session: SESSION }, undefined],
  keepAliveSessions: [{ sessions: [SESSION] }, undefined],
  closeSession: [{ session: SESSION }, undefined],
  acquire: [{ ...PLAIN_CLAIM, ...NUMBERS, names: ['gate'], mode: ClaimMode.EXCLUSIVE }, 'acquire'],
  acquireAny: [{ ...PLAIN_CLAIM, ...NUMBERS, names: ['gate'], count: 1 }, 'acquire'],
  release: [{ ...PLAIN_RELEASE, ...NUMBERS, token: 1 }, undefined],
  cancel: [NUMBERS, undefined],
  update: [{ ...NUMBERS, token: 1, data: 'new' }, 'acquire'],
  downgrade: [{ ...NUMBERS, token: 1 }, 'acquire'],
  forceRelease: [{ ...NUMBERS, name: 'door', token: 0, note: '' }, 'force'],
  requestRelease: [{ ...NUMBERS, name: 'door', token: 0, note: '' }, 'release-others'],
  suspend: [{ ...NUMBERS, name: 'door', forMs: 0, note: '' }, 'force'],
  resume: [{ ...NUMBERS, name: 'door', note: '' }, 'force'],
  resize: [{ ...NUMBERS, name: 'gate', capacity: 2, unset: false }, 'force'],
  finish: [{ ...PLAIN_FINISH, ...NUMBERS, key: 'job', run: 1, result: '1' }, 'acquire'],
  settle: [
    { ...NUMBERS, key: 'job', result: '1', notDone: false, note: '', token: 0, ttlMs: 1_000 },
    'force',
  ],
  runSchedule: [{ ...NUMBERS, name: 'job' }, 'force'],
  forgetSchedule: [{ ...NUMBERS, name: 'job' }, 'force'],
  listSchedules: [{ prefix: '', after: '', pageSize: 0 }, undefined],
  getName: [{ name: 'door' }, 'read'],
  listNames: [{ prefix: '', after: '', pageSize: 0 }, undefined],
  listClaims: [{ name: 'door', role: ClaimRole.HOLDER, after: 0, pageSize: 0 }, 'read'],
  listSessions: [{ after: 0, pageSize: 0 }, 'read'],
  watch: [{ name: 'door', afterRevision: undefined }, 'watch'],
  getStatus: [{}, undefined],
  backup: [{}, 'backup'],
  addMember: [{ id: 2, peerAddress: 'b:1', clientAddress: 'b:2' }, 'members'],
  updateMember: [{ id: 2, peerAddress: 'b:1', clientAddress: 'b:2' }, 'members'],
  promoteMember: [{ id: 2 }, 'members'],
  removeMember: [{ id: 2 }, 'members'],
  transferLeadership: [{ id: 2 }, 'members'],
  listMembers: [{}, undefined],
  getAccessPolicy: [{}, 'admin'],
  setAccessPolicy: [{ policy: POLICY, ifRevision: 1 }, 'admin'],
  endSession: [{ id: 2 }, 'admin'],
  setResultQuota: [{ quotaBytes: 1_000_000 }, 'admin'],
  listResultUsers: [{}, undefined],
  forgetResults: [{ prefix: 'job', after: 0, upTo: 9, confirmed: true }, 'force'],
  revokeCertificates: [{ selector: 'name:thief', note: '', undo: false }, 'admin'],
  listRevocations: [{}, 'admin'],
  getDiagnostics: [{ nodeId: 0, profileMs: 0 }, 'admin'],
  setLogLevel: [{ nodeId: 0, level: 'silent' }, 'admin'],
  checkAccess: [{ user: 'ben', roles: [], verb: AccessVerb.READ, resource: '' }, 'admin'],
}
