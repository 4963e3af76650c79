import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { gunzipSync } from 'node:zlib'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { RefusalError } from '../../protocol/refusal.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'

/** JSON is about twice as large as protobuf. */
export const REQUEST_BYTES_MAX = 2 * MESSAGE_BYTES_MAX.other
export const REQUEST_MS_MAX = 10_000
export const ENCODINGS: readonly string[] = ['identity', 'gzip']

/**
 * Detects DNS rebinding: without TLS, a web site can point its own name at this node, and call it through a
 * visitor's browser. True if the site's name is not among the nodes' `hostNames`.
 */
export function isRebound(
  { headers }: IncomingMessage,
  { isEncrypted, address }: AcceptedConnection,
  hostNames: ReadonlySet<string>,
): boolean {
  if (isEncrypted) return false
  const isLocal = /^(::ffff:)?127\.|^::1$/.test(address)
  // Check the origin, which browsers send. Check the host only for local clients, because remote ones may use
  // any name.
  const site = headers.origin ?? (isLocal ? `http://${headers.host}` : undefined)
  if (site === undefined) return false
  if (site !== lastSite.site) lastSite = { site, name: nameIn(site) }
  return lastSite.name !== undefined && !hostNames.has(lastSite.name)
}

/** Caches the last parsed site. Most requests repeat it, and parsing takes 5 % of a request's time. */
let lastSite: { readonly site?: string; readonly name?: string | undefined } = {}

/** Returns the site's host name: undefined for an IP address or localhost, and '' for an invalid URL. */
function nameIn(site: string): string | undefined {
  const hostname = URL.canParse(site) ? new URL(site).hostname : ''
  return hostname === 'localhost' || isIP(hostname.replace(/^\[(.*)\]$/, '$1')) > 0 ? undefined : hostname
}

export function encodingOf({ headers }: IncomingMessage): string {
  return headers['content-encoding']?.trim().toLowerCase() || 'identity'
}

/**
 * Resolves with undefined if the body is too large or too slow. Rejects with a `RefusalError` for invalid
 * gzip.
 */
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
    // Discard the rest of an oversized body. Destroying the request would keep the error from reaching the
    // client.
    request.on('data', (piece: Buffer) => {
      bytes += piece.length
      if (bytes > REQUEST_BYTES_MAX) end()
      else pieces.push(piece)
    })
    request.on('end', () => end(pieces.length === 1 ? pieces[0] : Buffer.concat(pieces)))
    request.on('close', end)
  })
}
