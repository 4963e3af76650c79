/** Grants and ends claims as format 0 did: all consequences of an entry take effect in that same entry. */
import type { CommandReply } from '../../../machine/commands/command.js'
import type { Intervention } from '../../../machine/records/generated.js'
import { refused } from '../records.js'
import type { OldClaim, OldQueue, OldSession, OldState } from './state.js'

/** `lost` means by expiry or by force, and starts the lock delay. `cancelled` leaves no cooldown. */
type OldLeaveReason = 'lost' | 'cancelled' | 'other'

const LOSSES_MAX = 64
const INTERVENTIONS_MAX = 256
const REVISIONS_SINCE = 2

export class OldLifecycle {
  #candidates: OldClaim[] = []

  constructor(readonly state: OldState) {}

  isGrantable(claim: OldClaim): boolean {
    const { mode, options } = claim
    if (!this.state.claims.has(claim.id)) return false
    if (mode.kind === 'member') return claim.token === undefined
    return this.state.queuesOf(claim).every((queue) => {
      if (queue.waiters[0] !== claim || (queue.cooldown ?? queue.suspension) !== undefined) return false
      const holder = queue.firstHolder
      if (holder === undefined) return true
      if (mode.kind === 'permits') return mode.capacity - queue.permitsTaken!.size >= mode.permits
      if (mode.kind === 'shared') return holder.mode.kind === 'shared'
      return queue.holders.size === 1 && holder.token === options.upgradeToken
    })
  }

  grant(claim: OldClaim): CommandReply {
    this.state.grant(claim)
    this.reconsider(this.state.queuesOf(claim))
    this.countChange(claim)
    const { upgradeToken } = claim.options
    if (upgradeToken > 0) this.leave(this.state.claimsByToken.get(upgradeToken)!, 'other')
    return grantOf(claim)
  }

  reconsider(queues: readonly OldQueue[]): void {
    for (const { waiters } of queues) if (waiters[0] !== undefined) this.#candidates.push(waiters[0])
  }

  /** Grants in rounds, each in order of arrival. A claim that a grant unblocks belongs to the next round. */
  grantCandidates(): void {
    while (this.#candidates.length > 0) {
      const round = this.#candidates.sort((a, b) => a.id - b.id)
      this.#candidates = []
      for (const claim of round) if (this.isGrantable(claim)) this.remember(claim, this.grant(claim))
    }
  }

  remember({ session, slot, seq }: Pick<OldClaim, 'session' | 'slot' | 'seq'>, reply: CommandReply): void {
    this.state.putSlot({ kind: 'slot', session, number: slot, seq, hash: 0, reply, refusedSeq: 0 })
  }

  endWait(claim: OldClaim, reply: CommandReply): void {
    this.remember(claim, reply)
    this.leave(claim, 'other')
  }

  leave(claim: OldClaim, reason: OldLeaveReason): void {
    const upgrade = claim.token === undefined ? undefined : this.upgradeOf(claim)
    if (upgrade !== undefined) this.endWait(upgrade, refused('NOT_HELD'))
    this.retract(claim)
    this.countChange(claim)
    if (claim.token === undefined || reason === 'cancelled') return
    const { lockDelayMs, minHoldMs } = claim.options
    const delayedUntil = reason === 'lost' ? this.state.counters.at + lockDelayMs : 0
    this.coolDown(claim.names, Math.max(claim.since + minHoldMs, delayedUntil))
  }

  retract(claim: OldClaim): void {
    this.state.removeClaim(claim)
    this.reconsider(this.state.queuesOf(claim))
  }

  evict(claim: OldClaim, note: string): void {
    const { record } = this.state.sessionOf(claim)
    const losses = [...record.losses, { kind: 'lost', token: claim.token!, note } as const]
    this.state.putSession({ ...record, losses: losses.slice(-LOSSES_MAX) })
    this.leave(claim, 'lost')
  }

  endSession(session: OldSession, reason: OldLeaveReason): void {
    const waiters = [...session.claims].filter(({ token }) => token === undefined)
    for (const claim of waiters) this.endWait(claim, refused('SESSION_EXPIRED'))
    for (const claim of [...session.claims]) this.leave(claim, reason)
    this.state.removeSession(session)
  }

  coolDown(names: readonly string[], untilAt: number): void {
    const { state } = this
    for (const name of names) {
      if (untilAt <= Math.max(state.counters.at, state.queue(name).cooldown?.untilAt ?? 0)) continue
      state.putAttribute({
        kind: 'cooldown',
        id: state.counters.nextClaim++,
        name,
        untilAt,
        user: '',
        isOfRun: false,
      })
    }
  }

  upgradeOf({ names, token }: OldClaim): OldClaim | undefined {
    const [first] = this.state.queue(names[0]!).waiters
    return first?.options.upgradeToken === token ? first : undefined
  }

  countChange({ names }: OldClaim): void {
    if (this.state.level >= REVISIONS_SINCE) this.state.counters.revision += names.length
  }

  logIntervention(intervention: Omit<Intervention, 'at'>): void {
    const { state } = this
    const all = [...state.interventions.all, { ...intervention, at: state.counters.at }]
    state.interventions = { kind: 'interventions', all: all.slice(-INTERVENTIONS_MAX) }
    state.touch(state.interventions)
  }
}

export function grantOf({ id, token, permitNumbers }: OldClaim): CommandReply {
  return { kind: 'granted', claim: id, token: token!, ...(permitNumbers && { permitNumbers }) }
}
