import { type ClientHttp2Session, connect } from 'node:http2'
import { createConnection } from 'node:net'
import { BareSession, TTL_MS } from './bare-session.js'

/** As many as keepers put on one connection. */
const PER_CONNECTION = 64
/** A node gives one IP address only a part of its streams. */
const SOURCES = 16
const OPENERS = 256
const OPENING_MS_MAX = 60_000
const RENEWAL_MS = TTL_MS / 3

/**
 * Opens sessions with one lock each, at all nodes, and renews them evenly over each third of the TTL. Each opener stops at
 * its first failure, as when a node accepts no more streams. Resolves with a function that counts the live ones.
 */
export async function openIdleSessions(addresses: readonly string[], count: number): Promise<() => number> {
  const connections: ClientHttp2Session[] = []
  const sessions: BareSession[] = []
  const endMs = performance.now() + OPENING_MS_MAX
  let begun = 0
  const open = async (index: number): Promise<void> => {
    const k = Math.floor(index / PER_CONNECTION)
    connections[k] ??= connectFrom(`127.0.0.${1 + (k % SOURCES)}`, addresses[k % addresses.length]!)
    const session = await BareSession.holding(connections[k], `${process.pid}/idle/${index}`)
    sessions.push(session)
    keepRenewed(session, (index / count) * RENEWAL_MS)
  }
  const opener = async (): Promise<void> => {
    try {
      while (begun < count && performance.now() < endMs) await open(begun++)
    } catch (error) {
      console.error(`after ${sessions.length} sessions: ${error}`)
    }
  }
  await Promise.all(Array.from({ length: OPENERS }, opener))
  return () => sessions.filter(({ isLive }) => isLive).length
}

function connectFrom(localAddress: string, address: string): ClientHttp2Session {
  const url = new URL(`http://${address}`)
  const socket = createConnection({ host: url.hostname, port: Number(url.port), localAddress })
  return connect(url, { createConnection: () => socket }).on('error', () => undefined)
}

function keepRenewed(session: BareSession, phaseMs: number): void {
  const begin = (): void => {
    session.renew()
    setInterval(() => session.renew(), RENEWAL_MS)
  }
  setTimeout(begin, RENEWAL_MS - ((performance.now() + phaseMs) % RENEWAL_MS))
}
