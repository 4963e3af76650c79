import { Route } from '../connection/route.js'
import { RefusedError } from '../errors.js'
import type { LastRequests, ReaderPorts } from '../ports.js'
import { isSessionOver } from '../refusals.js'
import { Escrow } from '../session/escrow.js'

/** Rejects after `timeoutMs`, or if a release is refused. The session is not closed then, so it expires with its lock delays. */
export async function sendLastRequests(
  ports: ReaderPorts,
  last: LastRequests,
  timeoutMs: number,
): Promise<void> {
  using session = new Escrow(
    ports,
    new Route(last.addresses),
    last.hello,
    timeoutMs,
    new AbortController().signal,
  )
  try {
    await session.attached
    for (const release of last.releases) await session.perform(release).catch(unless('NOT_HELD'))
    if (last.close !== undefined) await session.perform(last.close)
  } catch (error) {
    // The keeper's own close may have arrived first, and the notice of the end may come before a reply.
    if (!(error instanceof RefusedError && isSessionOver(error))) throw error
  }
}

function unless(code: string): (error: { readonly code?: string }) => void {
  return (error) => {
    if (error.code !== code) throw error
  }
}
