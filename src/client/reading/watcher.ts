import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import { callSafely } from '../call-safely.js'
import { identityOf, otherCluster } from '../connection/cluster-identity.js'
import { Failures } from '../connection/failures.js'
import type { Route } from '../connection/route.js'
import { ConnectError, UnreachableError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import type { ReaderPorts } from '../ports.js'
import type { RepeatedFailure } from '../reports/repeated-failure.js'
import { AnySignal } from '../time/any-signal.js'
import { CALL_TIMEOUT_MS } from './any-node.js'
import { MemberRefresh } from './member-refresh.js'
import { eventsIn, type WatchEvent, type WatchOptions } from './watch.js'

const RETRY_FIRST_MS = 20
const RETRY_MAX_MS = 500
/**
 * How soon a watch moves to the node of the session, which leaves nodes that are silent or have no leader. Without a session, the watch starts
 * again from its revision, which costs a confirmed read: the node may be cut off, or no longer a member.
 */
const FOLLOW_MS = 5_000

/** Watches names, by preference at the node of the session, and continues at another when that one fails. */
export class Watcher {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #timeoutMs: number
  readonly #preferred: () => string | undefined
  readonly #closed: AbortSignal
  readonly #members: MemberRefresh

  /**
   * @param timeoutMs after how long without a usable node an outage is reported
   * @param closed ends all watches, with its reason
   */
  constructor(
    ports: ReaderPorts,
    route: Route,
    timeoutMs: number,
    preferred: () => string | undefined,
    closed: AbortSignal,
  ) {
    this.#ports = ports
    this.#route = route
    this.#timeoutMs = timeoutMs
    this.#preferred = preferred
    this.#closed = closed
    this.#members = new MemberRefresh(ports, route, preferred)
  }

  /**
   * Ends only with an error: a refusal that is final; a `ConnectError` if it could not begin in time; the reason of the signal, or
   * of `closed`. Once it has begun, it outlasts every outage.
   *
   * @param failing reports the outages of a watch without `onOutage`
   */
  async *watch(
    name: string,
    options: WatchOptions,
    failing?: RepeatedFailure,
  ): AsyncGenerator<WatchEvent, void, undefined> {
    assertKnown(options, { afterRevision: true, signal: true, onOutage: true })
    const { clock, random } = this.#ports
    using ending = new AnySignal(this.#closed, options.signal)
    const over = ending.signal
    const failures = new Failures()
    let revision = options.afterRevision
    let hasBegun = false
    let foundingId: number | undefined
    /** The revision is of a cluster that has been replaced. */
    let isReplaced = false
    for (;;) {
      over.throwIfAborted()
      const address = failures.count === 0 ? this.#first() : this.#route.next(failures.last)
      try {
        const current = await this.#foundingIdAt(address, hasBegun, foundingId)
        over.throwIfAborted()
        isReplaced ||= current !== undefined && foundingId !== undefined && current !== foundingId
        foundingId = current ?? foundingId
        for await (const response of this.#responses(
          address,
          name,
          isReplaced ? undefined : revision,
          over,
        )) {
          failures.clear()
          failing?.reset()
          hasBegun = true
          yield* eventsIn(response, isReplaced ? Number.NaN : revision)
          isReplaced = false
          revision = response.revision
        }
        over.throwIfAborted()
      } catch (error) {
        over.throwIfAborted()
        failures.add(address, error, clock.nowMs())
      }
      if (clock.nowMs() - failures.sinceMs >= this.#timeoutMs) {
        const outage = new ConnectError(this.#timeoutMs, failures.tried)
        if (!hasBegun) throw outage
        failures.sinceMs = clock.nowMs()
        callSafely(() => (options.onOutage ? options.onOutage(outage) : failing?.report(outage)))
      }
      if (failures.count > 0)
        await pause(clock, backoffMs(failures.count - 1, RETRY_FIRST_MS, RETRY_MAX_MS, random), over)
    }
  }

  /**
   * Revisions begin again in a cluster that is created again, and its nodes accept those of the old one. So a watch that continues asks which
   * cluster the node belongs to. At its beginning, it takes what the session knows.
   */
  async #foundingIdAt(
    address: string,
    hasBegun: boolean,
    known: number | undefined,
  ): Promise<number | undefined> {
    const { foundingId, members } = this.#route.topology
    if (known === undefined && (foundingId !== undefined || members.length > 0)) return foundingId
    if (!hasBegun && known !== undefined) return known
    this.#route.trying(address)
    const status = await this.#ports.connector.call(address, 'getStatus', {}, CALL_TIMEOUT_MS)
    const stranger = otherCluster(this.#route.expectedAt(address), identityOf(status))
    if (stranger !== undefined) throw stranger
    this.#members.onStatus(status, address)
    const current = status.topology?.foundingId
    // It may be founding a new cluster, and would then get a revision of the old one.
    if (current === undefined && known !== undefined)
      throw new UnreachableError('the node does not know the founding of its cluster yet')
    return current
  }

  #first(): string {
    return this.#preferred() ?? this.#route.next()
  }

  /** Yields the responses of one node. Returns if the node has answered, but the session is elsewhere, and nothing has come for too long. */
  async *#responses(address: string, name: string, afterRevision: number | undefined, over: AbortSignal) {
    const { clock, connector } = this.#ports
    let hasAnswered = false
    const leaving = new AbortController()
    const leave = (): void => leaving.abort()
    const follow = (): void => {
      if (this.#preferred() === address) timer = clock.after(FOLLOW_MS, follow)
      else leave()
    }
    let timer = clock.after(FOLLOW_MS, follow)
    over.addEventListener('abort', leave)
    try {
      this.#route.trying(address)
      const expected = this.#route.expectedAt(address)
      for await (const response of connector.watch(
        address,
        { name, afterRevision },
        leaving.signal,
        expected,
      )) {
        timer.cancel()
        hasAnswered = true
        this.#members.onAnswered(address)
        yield response
        timer = clock.after(FOLLOW_MS, follow)
      }
      throw new UnreachableError('the node ended the watch')
    } catch (error) {
      if (!leaving.signal.aborted) throw error
      if (!hasAnswered) throw new UnreachableError('the node did not reply')
    } finally {
      timer.cancel()
      over.removeEventListener('abort', leave)
    }
  }
}
