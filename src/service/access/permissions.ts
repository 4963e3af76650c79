import type { PolicyVerb } from '../../machine/commands/policy.js'
import type { AnyMethod, RequestTo } from '../../protocol/methods.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'
import { type ClientIdentity, revocationOf } from './client-identity.js'

/**
 * What a call requires: a permission on a name ('' if none is involved), or any role. Some calls also accept
 * an open session, because a lock's holder may have lost its last role.
 */
type Need = readonly [verb: PolicyVerb, name: string] | 'a role' | 'a role or a session'

/**
 * What each call requires. `in the log` means that the state machine checks the permission when it applies
 * the command. For other calls, this node checks it.
 */
const NEEDS: { readonly [M in AnyMethod]: 'in the log' | ((request: RequestTo<M>) => Need) } = {
  openSession: 'in the log',
  keepAlive: 'in the log',
  keepAliveSessions: 'in the log',
  closeSession: 'in the log',
  acquire: 'in the log',
  acquireAny: 'in the log',
  release: 'in the log',
  cancel: 'in the log',
  update: 'in the log',
  downgrade: 'in the log',
  forceRelease: 'in the log',
  requestRelease: 'in the log',
  suspend: 'in the log',
  resume: 'in the log',
  resize: 'in the log',
  finish: 'in the log',
  settle: 'in the log',
  runSchedule: 'in the log',
  forgetSchedule: 'in the log',
  getName: ({ name }) => ['read', name],
  listClaims: ({ name }) => ['read', name],
  // These two calls return only the names that the caller may read.
  listNames: () => 'a role',
  listSchedules: () => 'a role',
  listSessions: () => ['read', ''],
  watch: ({ name }) => ['watch', name],
  watchFreed: ({ prefix }) => ['watch', prefix],
  backup: () => ['backup', ''],
  getStatus: () => 'a role',
  listMembers: () => 'a role',
  addMember: () => ['members', ''],
  updateMember: () => ['members', ''],
  promoteMember: () => ['members', ''],
  removeMember: () => ['members', ''],
  transferLeadership: () => ['members', ''],
  getAccessPolicy: () => ['admin', ''],
  // A policy is also checked before it is proposed, because it is large, and refused commands stay in the
  // log.
  setAccessPolicy: () => ['admin', ''],
  // This needs `admin`, because `force` may be denied for some of the names that the session holds.
  endSession: () => ['admin', ''],
  setResultQuota: () => ['admin', ''],
  // Only an administrator sees other users.
  listResultUsers: () => 'a role',
  // The permission is also checked for each key.
  forgetResults: ({ prefix }) => ['force', prefix],
  revokeCertificates: () => ['admin', ''],
  listRevocations: () => ['admin', ''],
  getDiagnostics: () => ['admin', ''],
  setLogLevel: () => ['admin', ''],
  checkAccess: ({ user }) => (user === '' ? 'a role' : ['admin', '']),
  // The names in these requests are checked one by one: see `KeysQuery`.
  readKeys: () => 'a role or a session',
  watchKeys: () => 'a role',
  getLease: () => 'a role or a session',
  swap: 'in the log',
  grantLease: 'in the log',
  // These two calls require only that the lease belongs to the same user.
  renewLease: 'in the log',
  revokeLease: 'in the log',
}

/** The machine is looked up at each check, because a snapshot may replace it while a call waits. */
type CurrentState = Pick<ServiceContext, 'replica' | 'directory'>

export class Permission {
  readonly #state: CurrentState
  readonly #principal: ClientIdentity
  readonly #need: Need | undefined
  #isChecked: boolean

  private constructor(state: CurrentState, principal: ClientIdentity, need: Need | undefined) {
    this.#state = state
    this.#principal = principal
    this.#need = need
    this.#isChecked = need === undefined
  }

  static for<M extends AnyMethod>(
    method: M,
    request: RequestTo<M>,
    principal: ClientIdentity,
    state: CurrentState,
  ): Permission {
    const need: 'in the log' | ((request: RequestTo<M>) => Need) = NEEDS[method]
    return new Permission(state, principal, need === 'in the log' ? undefined : need(request))
  }

  /** Call this once this node's state is at least as new as the call. @throws RefusalError */
  check(): void {
    this.#isChecked = true
    if (this.#need === undefined) return
    const { machine } = this.#state.replica
    const revocation = revocationOf(this.#principal, this.#state)
    if (revocation !== undefined) throw revocation
    const { rules } = machine.access
    const refused =
      this.#need === 'a role'
        ? rules.checkRole(this.#principal)
        : this.#need === 'a role or a session'
          ? machine.checkRoleOrSession(this.#principal)
          : rules.check(this.#principal, this.#need[0], [this.#need[1]])
    if (refused !== undefined) throw RefusalError.of(refused)
  }

  /** Throws if the handler has forgotten to call `check`. Call this before sending a response. */
  assertChecked(): void {
    if (!this.#isChecked) throw new Error('this call has not checked its permission')
  }
}
