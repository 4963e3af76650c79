import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RenewalChannel } from '../ports.js'

/** As many as one call takes. */
export const BATCH_MAX = 1_000

/** A session that can be renewed with others. */
export interface RenewedTogether {
  readonly credentials: SessionCredentials
  /** Its renewal is due, or soon will be, and none is in flight. */
  isReadyForBatch(nowMs: number): boolean
  /** Called before the batch is sent. `batch` only identifies it. */
  onBatched(batch: object, isTakenAlong: boolean, nowMs: number): void
  onBatchEnded(batch: object, isRenewed: boolean): void
}

/** By connection, and then by credential. */
const groups = new WeakMap<object, Map<string, RenewalGroup>>()

/**
 * The sessions that are attached over one connection, with one credential. When one of them is due, it takes along all that
 * are ready. From then on these are due at the same time, so a group soon needs one call for each third of the TTL.
 */
export class RenewalGroup {
  readonly #channel: RenewalChannel
  readonly #members = new Set<RenewedTogether>()
  /** Each cancels a batch in flight. */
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

  /** Nothing is left of a group without members, so it keeps no connection open. */
  leave(member: RenewedTogether): void {
    this.#members.delete(member)
    if (this.#members.size > 0) return
    groups.get(this.#channel.connection)!.delete(this.#channel.credential)
    for (const cancel of this.#cancels) cancel()
  }

  /** Returns false, and sends nothing, if no other member is ready. */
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
