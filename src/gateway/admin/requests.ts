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
  if (site !== lastSite.site) lastSite = { site, name: nameIn(site) }
  return lastSite.name !== undefined && !hostNames.has(lastSite.name)
}

/** Most requests have the site of the one before, and parsing it is a twentieth of their cost. */
let lastSite: { readonly site?: string; readonly name?: string | undefined } = {}

/** Undefined for an IP address and for localhost. It is empty if the site is no URL. */
function nameIn(site: string): string | undefined {
  const hostname = URL.canParse(site) ? new URL(site).hostname : ''
  return hostname === 'localhost' || isIP(hostname.replace(/^\[(.*)\]$/, '$1')) > 0 ? undefined : hostname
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

function receivedBody(request: IncomingMessage): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const timeout = setTimeout(() => request.destroy(), REQUEST_MS_MAX)
    let pieces: Buffer[] = []
    let bytes = 0
    const end = (body?: Buffer): void => {
      clearTimeout(timeout)
      pieces = []
      resolve(body)
    }
    // The rest of a large body is dropped. If the request were destroyed, its client would not learn that it is too large.
    request.on('data', (piece: Buffer) => {
      bytes += piece.length
      if (bytes > REQUEST_BYTES_MAX) end()
      else pieces.push(piece)
    })
    request.on('end', () => end(pieces.length === 1 ? pieces[0] : Buffer.concat(pieces)))
    request.on('close', end)
  })
}
