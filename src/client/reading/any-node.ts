import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import { Failures } from '../connection/failures.js'
import { type Route, RouteTurns } from '../connection/route.js'
import { ConnectError, NoReplyError } from '../errors.js'
import type { ReaderPorts } from '../ports.js'

/** The timeout of one attempt. It outlasts an election, so that most reads need only one node. */
export const CALL_TIMEOUT_MS = 2_000
const RETRY_FIRST_MS = 20
const RETRY_MAX_MS = 500

interface NodeSearch extends Pick<ReaderPorts, 'clock' | 'random'> {
  readonly route: Route
  readonly first: string | undefined
  readonly timeoutMs: number
}

/** Tries the nodes in turn until one replies. Rejects with a final refusal, or a `ConnectError`. */
export async function callAnyNode<Response>(
  { clock, random, route, first, timeoutMs }: NodeSearch,
  call: (address: string, withinMs: number) => Promise<Response>,
): Promise<Response> {
  const endMs = clock.nowMs() + timeoutMs
  const failures = new Failures()
  const turns = new RouteTurns()
  for (let address = first ?? route.next(undefined, turns); ; address = route.next(address, turns)) {
    const leftMs = endMs - clock.nowMs()
    if (leftMs <= 0) throw new ConnectError(timeoutMs, failures.tried)
    try {
      route.trying(address)
      return await call(address, Math.min(CALL_TIMEOUT_MS, leftMs))
    } catch (error) {
      // A timeout that the overall deadline has shortened says little, so it must not replace this address's
      // earlier failure.
      const isCutShort = error instanceof NoReplyError && leftMs < CALL_TIMEOUT_MS
      if (!isCutShort || !failures.has(address)) failures.add(address, error, clock.nowMs())
    }
    await pause(clock, backoffMs(failures.count - 1, RETRY_FIRST_MS, RETRY_MAX_MS, random))
  }
}
