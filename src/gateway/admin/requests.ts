import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { gunzipSync } from 'node:zlib'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { RefusalError } from '../../protocol/refusal.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'

/** JSON takes about twice as much as protobuf. */
export const REQUEST_BYTES_MAX = 2 * MESSAGE_BYTES_MAX.other
export const REQUEST_MS_MAX = 10_000
/** The values of `content-encoding` that `bodyOf` reads. */
export const ENCODINGS: readonly string[] = ['identity', 'gzip']

/**
 * Without TLS, a web site can have its name point to this node, and use it in the name of a visitor who can reach the node (DNS rebinding).
 * Browsers say from which site a request comes. `hostNames`: those of the nodes.
 */
export function isRebound(
  { headers }: IncomingMessage,
  { isEncrypted, address }: AcceptedConnection,
  hostNames: ReadonlySet<string>,
): boolean {
  if (isEncrypted) return false
  const isLocal = /^(::ffff:)?127\.|^::1$/.test(address)
  // Other programs than browsers send no origin, and may know the node by any name.
  const site = headers.origin ?? (isLocal ? `http://${headers.host}` : undefined)
  if (site === undefined) return false
  if (!URL.canParse(site)) return true
  const { hostname } = new URL(site)
  return (
    hostname !== 'localhost' && isIP(hostname.replace(/^\[(.*)\]$/, '$1')) === 0 && !hostNames.has(hostname)
  )
}

export function encodingOf({ headers }: IncomingMessage): string {
  return headers['content-encoding']?.trim().toLowerCase() || 'identity'
}

/** Undefined if the body is too large, or takes too long. Rejects with a `RefusalError` if it is not valid gzip. */
export async function bodyOf(request: IncomingMessage): Promise<Buffer | undefined> {
  const body = await receivedBody(request)
  if (body === undefined || encodingOf(request) !== 'gzip') return body
  try {
    return gunzipSync(body, { maxOutputLength: REQUEST_BYTES_MAX })
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw new RefusalError(
      'INVALID',
      `the request is not gzip, as its header says: ${(error as Error).message}`,
    )
  }
}

async function receivedBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const timeout = setTimeout(() => request.destroy(), REQUEST_MS_MAX)
  const pieces: Buffer[] = []
  let bytes = 0
  try {
    // If the request were destroyed, its client would not learn that it is too large.
    for await (const piece of request.iterator({ destroyOnReturn: false })) {
      bytes += piece.length
      if (bytes > REQUEST_BYTES_MAX) return undefined
      pieces.push(piece)
    }
    return Buffer.concat(pieces)
  } catch {
    return undefined
  } finally {
    clearTimeout(timeout)
    // Drops the rest: the next request of the connection comes after it.
    request.resume()
  }
}
