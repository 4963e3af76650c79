import { createConnector } from '../client/connection/connector.js'
import { Route } from '../client/connection/route.js'
import { Reader } from '../client/reading/reads.js'
import { Watcher } from '../client/reading/watcher.js'
import { systemClock } from '../platform/clock.js'
import { random } from '../platform/random.js'

const TIMEOUT_MS = 5_000

export interface Readers {
  readonly reader: Reader
  readonly watcher: Watcher
  readonly route: Route
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

/**
 * Calls `read` with a reader and a watcher, which open no session. Rejects with the client library's errors.
 */
export async function withReaders<T>(
  addresses: readonly string[],
  read: (readers: Readers) => Promise<T>,
): Promise<T> {
  const connector = createConnector()
  const ports = { clock: systemClock, random, connector }
  const route = new Route(addresses)
  const reader = new Reader(ports, route, TIMEOUT_MS, () => undefined)
  const closed = new AbortController()
  const watcher = new Watcher(ports, route, TIMEOUT_MS, () => undefined, closed.signal)
  try {
    return await read({ reader, watcher, route })
  } finally {
    closed.abort()
    connector.close()
  }
}
