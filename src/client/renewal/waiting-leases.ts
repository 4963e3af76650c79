import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RenewalChannel } from '../ports.js'
import { BATCH_MAX } from './renewal-group.js'

/**
 * The least time between scans for overdue leases. Each welcome asks for a scan, and thousands can arrive per
 * second.
 */
const LOOK_EVERY_MS = 100

/** The lease of a session that waits for a welcome. */
export interface WaitingLease {
  readonly credentials: SessionCredentials
  /** True if the lease needs a renewal, given that the last attempt was made at `triedMs`. */
  isOverdue(nowMs: number, triedMs: number): boolean
  /** Extends the lease, but does not count as a reply from the attached node. */
  onRenewedElsewhere(sentMs: number): void
}

/**
 * Renews the sessions of one cluster and credential while they wait in a `HelloQueue`. Failures are ignored,
 * because the reply to each session's hello will report the cause.
 */
export class WaitingLeases {
  /** When each lease was last sent in a batch. */
  readonly #triedMs = new Map<WaitingLease, number>()
  readonly #cancels = new Set<() => void>()
  #lookedMs = Number.NEGATIVE_INFINITY

  get isEmpty(): boolean {
    return this.#triedMs.size === 0
  }

  add(lease: WaitingLease): void {
    this.#triedMs.set(lease, Number.NEGATIVE_INFINITY)
  }

  /** Removing the last lease cancels the calls in progress, so that they keep no connection open. */
  delete(lease: WaitingLease): void {
    this.#triedMs.delete(lease)
    if (this.isEmpty) for (const cancel of this.#cancels) cancel()
  }

  renewOver(channel: RenewalChannel, nowMs: number): void {
    if (nowMs - this.#lookedMs < LOOK_EVERY_MS) return
    this.#lookedMs = nowMs
    const due: WaitingLease[] = []
    for (const [lease, triedMs] of this.#triedMs) if (lease.isOverdue(nowMs, triedMs)) due.push(lease)
    for (const lease of due) this.#triedMs.set(lease, nowMs)
    while (due.length > 0) {
      const batch = due.splice(0, BATCH_MAX)
      const sessions = batch.map(({ credentials }) => credentials)
      const cancel = channel.renew(sessions, (ttlsMs) => {
        this.#cancels.delete(cancel)
        for (const [place, lease] of batch.entries())
          if ((ttlsMs[place] ?? 0) > 0) lease.onRenewedElsewhere(nowMs)
      })
      this.#cancels.add(cancel)
    }
  }
}
