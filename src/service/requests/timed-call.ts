import type { Timer } from '../../platform/clock.js'
import type { QueuedWork, WorkQueue } from '../../platform/work-queue.js'
import { CALLER_LEFT, type RefusalError } from '../../protocol/refusal.js'
import { type Caller, listenWhileWaiting } from '../access/caller.js'
import type { ClientIdentity } from '../access/client-identity.js'
import type { OpenCall, ServedClients } from '../served-clients.js'
import { queuedTimer } from './queued-timer.js'

/** The part of the caller's time after which a refusal still reaches it. */
const TIMEOUT_SHARE = 0.8
/** If the cluster commits entries that this node cannot apply for this long, another node serves the caller sooner. */
const BEHIND_MS_MAX = 250

interface WaitingCall {
  readonly leave: () => void
  readonly stopListening: () => void
  timeout: Timer
  readonly onFailed: (error: unknown) => void
  responding: QueuedWork | undefined
}

/** A call that waits for the cluster, as long as its caller's deadline leaves time to refuse it. */
export class TimedCall implements OpenCall {
  readonly needsLeader = true
  isBrief = true
  readonly principal: ClientIdentity
  readonly #connection: unknown
  /** Undefined when the call is over: a set that it has left can keep it until the next full collection, but not its request. */
  #waiting: WaitingCall | undefined

  /**
   * `onFailed` is called once if the node can't serve the call, the caller leaves, the time is over, or `respond` fails; `late` returns
   * the refusal for a call that has run out of time. Without a deadline the call waits `timeoutMs`. @throws RefusalError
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

  /** From now on it waits as long as it takes. */
  removeTimeout(): void {
    this.#waiting?.timeout.cancel()
  }

  /** Ends the call in a step of its connection, unless it is refused before. The queue measures `action`. If that throws, the call fails. */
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

  /** The call has its response. */
  end(): void {
    const waiting = this.#waiting
    this.#waiting = undefined
    waiting?.timeout.cancel()
    waiting?.stopListening()
    waiting?.leave()
  }
}
