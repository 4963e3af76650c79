import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RenewalChannel } from '../ports.js'

/** The most sessions that one call can renew. */
export const BATCH_MAX = 1_000

export interface RenewedTogether {
  readonly credentials: SessionCredentials
  /** True if the session's renewal is due or nearly due, and none is in flight. */
  isReadyForBatch(nowMs: number): boolean
  /** Called before the batch is sent. `batch` is an opaque identity. */
  onBatched(batch: object, isTakenAlong: boolean, nowMs: number): void
  onBatchEnded(batch: object, isRenewed: boolean): void
}

const groups = new WeakMap<object, Map<string, RenewalGroup>>()

/**
 * The sessions that share a connection and a credential. When one is due for renewal, all that are nearly due
 * join its batch. They then stay in step, so a group soon needs only one call per third of the TTL.
 */
export class RenewalGroup {
  readonly #channel: RenewalChannel
  readonly #members = new Set<RenewedTogether>()
  readonly #cancels = new Set<() => void>()

  private constructor(channel: RenewalChannel) {
    this.#channel = channel
  }

  static join(channel: RenewalChannel, member: RenewedTogether): RenewalGroup {
    const { connection, credential } = channel
    const ofConnection = groups.get(connection) ?? new Map<string, RenewalGroup>()
    const group = ofConnection.get(credential) ?? new RenewalGroup(channel)
    groups.set(connection, ofConnection.set(credential, group))
    group.#members.add(member)
    return group
  }

  /** Removes a member. The last member cancels the group's calls, so that they keep no connection open. */
  leave(member: RenewedTogether): void {
    this.#members.delete(member)
    if (this.#members.size > 0) return
    groups.get(this.#channel.connection)!.delete(this.#channel.credential)
    for (const cancel of this.#cancels) cancel()
  }

  /**
   * Renews `due` in one batch with all members that are ready. Returns false, and sends nothing, if no other
   * member is ready.
   */
  renew(due: RenewedTogether, nowMs: number): boolean {
    const batch = [due]
    for (const member of this.#members)
      if (member !== due && batch.length < BATCH_MAX && member.isReadyForBatch(nowMs)) batch.push(member)
    if (batch.length === 1) return false
    for (const member of batch) member.onBatched(batch, member !== due, nowMs)
    const sessions = batch.map(({ credentials }) => credentials)
    const cancel = this.#channel.renew(sessions, (ttlsMs) => {
      this.#cancels.delete(cancel)
      for (const [place, member] of batch.entries()) member.onBatchEnded(batch, (ttlsMs[place] ?? 0) > 0)
    })
    this.#cancels.add(cancel)
    return true
  }
}
