/**
 * Decides what each client may do. Requests are checked against the replicated policy when they are applied,
 * so a change takes effect at the same log index on every node.
 */
import type { CommandReply, Policy, ResultLimit, SetAccessPolicy } from '../commands/command.js'
import { ADMIN_ROLE } from '../commands/policy.js'
import { nameOfUser, refuse } from '../commands/refusals.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { AccessRecord } from '../records/generated.js'
import { AccessRules } from './access-rules.js'

export class AccessControl implements Bookkeeping {
  readonly kind = 'access'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  revision = 0
  rules = new AccessRules({ isEnabled: false, roles: [], users: [], tokens: [] })
  readonly #dirtyRecords: ChangeTracker<AccessControl>

  constructor(dirtyRecords: ChangeTracker<AccessControl>) {
    this.#dirtyRecords = dirtyRecords
  }

  get policy(): Policy {
    return this.rules.policy
  }

  get resultLimits(): readonly ResultLimit[] | undefined {
    return this.rules.resultLimits
  }

  /**
   * Replaces the policy, and replies with its revision. Setting the current policy again succeeds without
   * effect, so retries are safe.
   */
  set({ by, ifRevision, policy, resultLimits }: SetAccessPolicy): CommandReply {
    const denied = this.rules.check(by, 'admin', [''])
    if (denied !== undefined) return denied
    if (JSON.stringify([policy, resultLimits]) !== this.rules.policyText) {
      if (ifRevision !== this.revision) {
        const revisions = `it has revision ${this.revision}, not ${ifRevision}`
        return refuse('CONFLICT', `the policy has changed meanwhile: ${revisions}; read it again`)
      }
      const rules = new AccessRules(policy, resultLimits)
      if (rules.check(by, 'admin', ['']) !== undefined) return lockedOut(by.name)
      this.#dirtyRecords.touch(this)
      this.rules = rules
      this.revision++
    }
    return { kind: 'done', count: this.revision }
  }

  /** Copies the policy from the machine of a backup. */
  adopt({ revision, rules }: AccessControl): void {
    if (revision === 0) return
    this.#dirtyRecords.touch(this)
    this.revision = revision
    this.rules = rules
  }

  restore({ revision, policy, resultLimits }: AccessRecord): void {
    this.revision = revision
    this.rules = new AccessRules(policy, resultLimits)
    this.isRecorded = true
  }
}

/** True if `after` may deny something that `before` allowed. */
export function mayRevoke(before: Policy, after: Policy): boolean {
  const rulesOf = ({ isEnabled, roles, users }: Policy): string => JSON.stringify([isEnabled, roles, users])
  return after.isEnabled && before !== after && rulesOf(before) !== rulesOf(after)
}

function lockedOut(user: string): CommandReply {
  const remedy = `connect with a credential that has the role '${ADMIN_ROLE}'`
  return refuse('INVALID', `${nameOfUser(user)} could not change the policy again; ${remedy}`)
}
