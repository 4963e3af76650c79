import { createConnector } from '../client/connector.js'
import { RefusedError } from '../client/errors.js'
import type { NameInfo } from '../client/reading/info.js'
import { Reader } from '../client/reading/reads.js'
import { Watcher } from '../client/reading/watcher.js'
import { Route } from '../client/session/route.js'
import { systemClock } from '../platform/clock.js'
import { random } from '../platform/random.js'
import { KEY_SUFFIXES } from '../protocol/once-keys.js'
import { type ExaminedName, examined } from './printing/unknown-keys.js'

const TIMEOUT_MS = 5_000

export interface Readers {
  readonly reader: Reader
  readonly watcher: Watcher
}

/** A name that this client may not read counts as absent, so a key that it cannot check is shown as unknown. */
export function examine(reader: Reader, state: NameInfo): Promise<ExaminedName> {
  const list = async (prefix: string): Promise<NameInfo[]> => {
    const names: NameInfo[] = []
    for await (const found of reader.list(prefix, 0)) names.push(found)
    return names
  }
  return examined(
    state,
    (name) => reader.get(name).catch(unlessUnreadable),
    (prefix) => list(prefix).catch(unlessUnreadable),
  )
}

/** Also finds that the outcome of a key is unknown if only its mark shows that, as after its caller was killed. */
export async function examineKey(reader: Reader, state: NameInfo): Promise<ExaminedName> {
  if (state.storedResult !== undefined || state.name.endsWith(KEY_SUFFIXES.running))
    return await examine(reader, state)
  const mark = await reader.get(state.name + KEY_SUFFIXES.running).catch(unlessUnreadable)
  const { unknownKey, description } =
    mark === undefined ? (state as ExaminedName) : await examine(reader, mark)
  return unknownKey === state.name
    ? { ...state, unknownKey, ...(description !== undefined && { description }) }
    : state
}

function unlessUnreadable(error: unknown): undefined {
  if (!(error instanceof RefusedError && ['PERMISSION_DENIED', 'INVALID', 'LIMIT'].includes(error.code)))
    throw error
}

/** Reads without a session, which writes nothing to the log. Rejects as the client does. */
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
    return await read({ reader, watcher })
  } finally {
    closed.abort()
    connector.close()
  }
}
