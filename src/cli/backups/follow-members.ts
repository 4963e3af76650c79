import { createConnector } from '../../client/connection/connector.js'
import type { Route } from '../../client/connection/route.js'
import { LockkeeperError, UnreachableError } from '../../client/errors.js'
import { callAnyNode } from '../../client/reading/any-node.js'
import { MEMBERS_EVERY_MS } from '../../client/reading/member-refresh.js'
import { systemClock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import { random } from '../../platform/random.js'

/**
 * Keeps the members of `route` up to date until `signal` is aborted, for a long-running command that seldom
 * makes calls.
 */
export async function followMembers(route: Route, signal: AbortSignal): Promise<void> {
  const connector = createConnector()
  const search = { clock: systemClock, random, route, first: undefined, timeoutMs: MEMBERS_EVERY_MS }
  const ask = async (address: string, withinMs: number): Promise<void> => {
    signal.throwIfAborted()
    const status = await connector.call(address, 'getStatus', {}, withinMs, route.expectedAt(address))
    route.learnStatus(status, address)
    // A node without a leader may have been removed, and would then miss further changes. Ask another one.
    if (!status.topology?.leaderId) throw new UnreachableError('the node knows no leader')
  }
  signal.addEventListener('abort', () => connector.close(), { once: true })
  while (!signal.aborted) {
    await callAnyNode(search, ask).catch((error: unknown) => {
      // Ignore outages, because the command's own calls report them.
      if (!signal.aborted && !(error instanceof LockkeeperError)) throw error
    })
    await pause(systemClock, MEMBERS_EVERY_MS, signal)
  }
}
