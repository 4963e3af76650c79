/** The part of the naive model that changes the access policy, and shares the quota of results among its users. */
import type { Principal, ResultLimit, SetAccessPolicy } from '../../../src/machine/commands/command.js'
import { isAllowed, rolesOf } from './twin-access.js'
import { TwinRevocations } from './twin-revocations.js'

export class TwinResults extends TwinRevocations {
  resultLimits: readonly ResultLimit[] | undefined

  setPolicy({ by, ifRevision, policy, resultLimits }: SetAccessPolicy): string {
    if (resultLimits && this.level < 8) return 'UNSUPPORTED'
    if (!isAllowed(this.policy, by, 'admin', '')) return 'PERMISSION_DENIED'
    if (JSON.stringify([policy, resultLimits]) !== JSON.stringify([this.policy, this.resultLimits])) {
      if (ifRevision !== this.policyRevision) return 'CONFLICT'
      if (!isAllowed(policy, by, 'admin', '')) return 'INVALID'
      const isOther =
        JSON.stringify({ ...policy, tokens: [] }) !== JSON.stringify({ ...this.policy, tokens: [] })
      if (isOther && policy.isEnabled) this.recheckedUpTo = ''
      this.policy = policy
      this.resultLimits = resultLimits
      this.policyRevision++
    }
    return `done ${this.policyRevision}`
  }

  override principalOf(session: number): Principal {
    return this.sessionWith(session).principal
  }

  override resultRoom(principal: Principal): number {
    if (this.level < 2) return Infinity
    const parts = this.partsOfQuota()
    const own = parts.filter(({ user }) => user === principal.name)
    const free = this.resultQuota - sumOf(parts)
    if (this.level < 8) return free
    if (own.length < parts.length && sumOf(own) > this.resultQuota / 2 && free < this.resultQuota / 10) {
      if (free >= 64) this.saw('the last room is spared for other users')
      return Math.min(0, free)
    }
    const roles = this.policy.isEnabled ? rolesOf(this.policy, principal) : []
    const limits = (this.resultLimits ?? []).filter(({ role }) => roles.includes(role))
    const room = Math.min(free, ...limits.map(({ bytes }) => bytes - sumOf(own)))
    if (room < 64 && free >= 64) this.saw('a role has no room for results')
    return room
  }

  /** The results of the stories are Latin text. */
  partsOfQuota(): { user: string | undefined; bytes: number }[] {
    const stored = this.nameAttributes.filter(({ kind }) => kind === 'storedResult')
    const reserved = this.claims.filter(({ options }) => options.fingerprint !== undefined)
    return [
      ...stored.map(({ user, data, description = '' }) => ({
        user,
        bytes: Math.max(64, data.length) + description.length,
      })),
      ...reserved.map(({ session, work }) => ({
        user: this.principalOf(session).name,
        bytes: 64 + (work?.description.length ?? 0),
      })),
    ]
  }

  unlessDropped(result: string, dropsResult: boolean | undefined): string {
    if (!dropsResult || this.level < 8 || result.length <= 64) return result
    this.saw('a result was dropped')
    return '(done)'
  }
}

function sumOf(parts: readonly { bytes: number }[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0)
}
