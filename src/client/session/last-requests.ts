import type { LastRequests, ReaderPorts } from '../ports.js'
import { Escrow } from './escrow.js'
import { Route } from './route.js'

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
  await session.attached
  for (const release of last.releases) await session.perform(release).catch(unless('NOT_HELD'))
  // The notice of the session's end may come before the reply.
  await session.perform(last.close).catch(unless('SESSION_EXPIRED'))
}

function unless(code: string): (error: { readonly code?: string }) => void {
  return (error) => {
    if (error.code !== code) throw error
  }
}
