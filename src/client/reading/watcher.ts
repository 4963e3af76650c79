import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import { callSafely } from '../call-safely.js'
import { identityOf, otherCluster } from '../connection/cluster-identity.js'
import { Failures } from '../connection/failures.js'
import { type Route, RouteTurns } from '../connection/route.js'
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
 * A watch that gets no response for this long restarts from its revision, because its node may be cut off or
 * removed. A watch at the session's node is exempt.
 */
const FOLLOW_MS = 5_000

/** Watches names, preferably at the session's node, and moves to another node after a failure. */
export class Watcher {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #timeoutMs: number
  readonly #preferred: () => string | undefined
  readonly #closed: AbortSignal
  readonly #members: MemberRefresh

  /**
   * @param timeoutMs how long an outage lasts before it is reported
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
   * Ends only by throwing: a final refusal, a `ConnectError` if it could not begin in time, or the reason of
   * `signal` or `closed`. Once begun, it outlasts every outage.
   *
   * @param failing reports outages if there is no `onOutage`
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
    let turns = new RouteTurns()
    let revision = options.afterRevision
    let hasBegun = false
    let foundingId: number | undefined
    /** True if `revision` comes from a cluster that has since been replaced. */
    let isReplaced = false
    for (;;) {
      over.throwIfAborted()
      if (failures.count === 0) turns = new RouteTurns()
      const address = failures.count === 0 ? this.#first(turns) : this.#route.next(failures.last, turns)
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
   * Resolves with the founding id of the node's cluster. A resumed watch asks the node, because a recreated
   * cluster would mistake an old revision for one of its own. A new watch uses the route's id, if known.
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
    // Try elsewhere: this node may be founding a new cluster, in which our revision would mean something
    // else.
    if (current === undefined && known !== undefined)
      throw new UnreachableError('the node does not know the founding of its cluster yet')
    return current
  }

  #first(turns: RouteTurns): string {
    return this.#preferred() ?? this.#route.next(undefined, turns)
  }

  /**
   * Yields the responses of one node. Returns after `FOLLOW_MS` without a further response, unless the
   * session is attached to that node.
   */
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
