import type { Timer } from '../../platform/clock.js'
import type { QueuedWork, WorkQueue } from '../../platform/work-queue.js'
import { CALLER_LEFT, type RefusalError } from '../../protocol/refusal.js'
import { type Caller, listenWhileWaiting } from '../access/caller.js'
import type { ClientIdentity } from '../access/client-identity.js'
import type { OpenCall, ServedClients } from '../served-clients.js'
import { queuedTimer } from './queued-timer.js'

/**
 * A call times out after this fraction of the caller's time, so that the refusal still arrives before the
 * deadline.
 */
const TIMEOUT_SHARE = 0.8
/**
 * If this node stays behind the cluster's commits for this long, another node would serve the caller sooner.
 */
const BEHIND_MS_MAX = 250

interface WaitingCall {
  readonly leave: () => void
  readonly stopListening: () => void
  timeout: Timer
  readonly onFailed: (error: unknown) => void
  responding: QueuedWork | undefined
}

/**
 * A call that waits for the cluster, and is refused at its time limit or shortly before its caller's
 * deadline.
 */
export class TimedCall implements OpenCall {
  readonly needsLeader = true
  isBrief = true
  readonly principal: ClientIdentity
  readonly #connection: unknown
  /**
   * Cleared when the call is over, so that a stale reference to the call does not keep its request in memory.
   */
  #waiting: WaitingCall | undefined

  /**
   * `onFailed` is called once if the node can't serve the call, the caller leaves, the time runs out, or
   * `respond` fails. `timeoutMs` applies even if the caller's deadline is later. `late` makes the refusal for
   * a timeout. @throws RefusalError
   */
  constructor(
    servedClients: ServedClients,
    caller: Caller,
    timeoutMs: number,
    late: (waitedMs: number) => RefusalError,
    onFailed: (error: unknown) => void,
  ) {
    this.principal = caller.principal
    this.#connection = caller.connection
    const limitMs = Math.max(0, Math.min(timeoutMs, caller.remainingMs * TIMEOUT_SHARE))
    const { context } = servedClients
    const { slowCommitMs = 0 } = caller
    const onLimit = (waitedMs = limitMs): void => {
      const { status, lag } = context.replica
      const isHopeless = (waitedMs === limitMs && status.leader === 0) || lag.behindForMs > BEHIND_MS_MAX
      if (this.#waiting === undefined || waitedMs >= slowCommitMs || isHopeless)
        return this.refuse(late(waitedMs))
      const untilMs = Math.min(slowCommitMs, waitedMs + BEHIND_MS_MAX)
      this.#waiting.timeout = queuedTimer(context, this.#connection, untilMs - waitedMs, () =>
        onLimit(untilMs),
      )
    }
    this.#waiting = {
      leave: servedClients.enter(this),
      timeout: queuedTimer(context, caller.connection, limitMs, onLimit),
      stopListening: listenWhileWaiting(caller, () => this.refuse(CALLER_LEFT)),
      onFailed,
      responding: undefined,
    }
  }

  removeTimeout(): void {
    this.#waiting?.timeout.cancel()
  }

  /**
   * Ends the call and runs `action` in a queued step of its connection, unless the call is refused first. If
   * `action` throws, the call fails.
   */
  respond(queue: WorkQueue, action: () => void): void {
    const waiting = this.#waiting
    if (waiting === undefined) return
    waiting.responding = queue.add(this.#connection, () => {
      this.end()
      try {
        action()
      } catch (error) {
        waiting.onFailed(error)
      }
      return false
    })
  }

  refuse(refusal: RefusalError): void {
    const waiting = this.#waiting
    if (waiting === undefined) return
    this.end()
    waiting.responding?.cancel()
    waiting.onFailed(refusal)
  }

  end(): void {
    const waiting = this.#waiting
    this.#waiting = undefined
    waiting?.timeout.cancel()
    waiting?.stopListening()
    waiting?.leave()
  }
}
