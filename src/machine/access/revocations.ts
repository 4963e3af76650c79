import type { CommandReply, Refused, RevokeCertificates } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { isNodeSelector, isSelector, namesCluster } from '../commands/policy.js'
import { limitReached, refuse } from '../commands/refusals.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { RevocationsRecord, RevokedCertificates } from '../records/generated.js'
import type { Rules } from '../rules.js'
import type { AccessRules } from './access-rules.js'

const NOT_A_SELECTOR = refuse(
  'INVALID',
  'selector must be "key:" and 64 lowercase hex digits, "name:" and a name, or "node:" and a number',
)
const OWN_CERTIFICATE = refuse(
  'INVALID',
  'this would revoke the certificate of this connection; connect with another one',
)
const CALLER_REVOKED = refuse(
  'PERMISSION_DENIED',
  'the certificate of this connection has been revoked meanwhile',
)
const CHANGED = refuse('BUSY', 'not performed, because another revocation came first; send the request again')

/**
 * The revoked certificates. They are not part of the access policy, because an older client would drop them
 * when it replaced the policy.
 */
export class Revocations implements Bookkeeping {
  readonly kind = 'revocations'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  revision = 0
  all: readonly RevokedCertificates[] = []
  readonly #dirtyRecords: ChangeTracker<Revocations>

  constructor(dirtyRecords: ChangeTracker<Revocations>) {
    this.#dirtyRecords = dirtyRecords
  }

  has(selector: string): boolean {
    return this.all.some((each) => each.selector === selector)
  }

  change(command: RevokeCertificates, access: AccessRules, rules: Rules): CommandReply {
    const { selector, note, undo, ifRevision, by } = command
    const refused =
      access.check(by, isNodeSelector(selector) ? 'members' : 'admin', ['']) ?? this.#check(command, rules)
    if (refused !== undefined) return refused
    if (this.has(selector) === undo) {
      if (ifRevision !== this.revision) return CHANGED
      const all = undo
        ? this.all.filter((each) => each.selector !== selector)
        : [...this.all, { selector, note }]
      if (all.filter((each) => !isNodeSelector(each.selector)).length > LIMITS.revocationsMax)
        return limitReached('revocations', LIMITS.revocationsMax, 'undo those of expired certificates')
      this.adopt({ revision: this.revision + 1, all })
    }
    return { kind: 'accepted' }
  }

  adopt({ revision, all }: Pick<RevocationsRecord, 'revision' | 'all'>): void {
    if (revision === 0) return
    this.#dirtyRecords.touch(this)
    this.revision = revision
    this.all = all
  }

  /**
   * Adds `node:N@clusterId` for each revoked `node:N`, so that a node that the old cluster removed stays
   * revoked even if the restored cluster has its own node N.
   */
  addFormerCluster(clusterId: string): void {
    const added = this.all
      .filter(({ selector }) => isNodeSelector(selector) && !namesCluster(selector))
      .map(({ selector, note }) => ({ selector: `${selector}@${clusterId}`, note }))
      .filter(({ selector }) => !this.has(selector))
    this.adopt({ revision: this.revision, all: [...this.all, ...added] })
  }

  restore({ revision, all }: RevocationsRecord): void {
    this.revision = revision
    this.all = all
    this.isRecorded = true
  }

  /**
   * Refuses an invalid selector, and a caller that revokes its own certificate. A revoked caller is refused
   * too, so that two administrators cannot revoke each other at once.
   */
  #check({ selector, undo, shown }: RevokeCertificates, rules: Rules): Refused | undefined {
    if (!isSelector(selector) || (!rules.revokesOtherClusters && namesCluster(selector)))
      return NOT_A_SELECTOR
    if (shown.some((each) => this.has(each))) return CALLER_REVOKED
    return !undo && shown.includes(selector) ? OWN_CERTIFICATE : undefined
  }
}
