import { createHash } from 'node:crypto'

/** Returns a digest of an operation and its payload. The order of object keys does not matter. */
export function digestOf(what: string, payload: unknown): string {
  const bytes = payload instanceof Uint8Array ? payload : JSON.stringify(payload ?? null, sortKeys)
  return createHash('sha256').update(`${what}\n`).update(bytes).digest('hex')
}

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)]
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}
