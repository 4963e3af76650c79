/** What nodes of format 0 have stored. The scripts in this folder say how it was made. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliDecompressSync } from 'node:zlib'

const FOLDER = fileURLToPath(new URL('../../../../test/releases/format-0/', import.meta.url))

export const BACKUP = join(FOLDER, 'cluster.backup')

export function readFixture(name) {
  return JSON.parse(brotliDecompressSync(readFileSync(join(FOLDER, `${name}.json.br`))).toString())
}

/** `files`: base64 by path. */
export function writeFiles(directory, files) {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), Buffer.from(content as string, 'base64'))
  }
}

/** Reads each field of format 0 that has another name now. */
const RENAMED = {
  session: (now) => now.sessionId,
  sinceMs: (now) => now.elapsedMs,
  seats: (now) => now.permitNumbers,
  holds: (now) => now.holdCount,
  holding: (now) => now.holderCount ?? now.heldCount,
  waiting: (now) => now.waiterCount ?? now.waitingCount,
  joined: (now) => now.memberCount,
  restMs: (now) => now.cooldownLeftMs,
  openMs: (now) => now.ageMs,
  kept: (now) => now.storedResult && { ...now.storedResult, leftMs: now.storedResultLeftMs },
}

/** Compares with what a client of format 0 has read, by the names that it used. Times have moved on. */
export async function assertAcknowledged(keeper, { names, sessions }) {
  // A new leader continues from the time of the last entry, and the last session was opened this long before the client read the ages.
  const unloggedMs = sessions.at(-1).openMs
  const timeless = (old, now) => {
    if (typeof old !== 'object' || old === null) return now
    if (Array.isArray(old)) return now.map((item, k) => timeless(old[k], item))
    const keys = Object.keys(old).filter((key) => !['usage', 'revision'].includes(key))
    const isTime = (key) => /^(since|ago|open)Ms$/.test(key)
    const field = (key) => (key in now ? now[key] : RENAMED[key]?.(now))
    const read = (key) => (/(left|rest)Ms$/i.test(key) ? field(key) > 0 : timeless(old[key], field(key)))
    return Object.fromEntries(
      keys.map((key) => [key, isTime(key) ? field(key) >= old[key] - unloggedMs : read(key)]),
    )
  }
  for (const old of names) {
    const listed = []
    for await (const each of keeper.list(old.name)) listed.push(each)
    assert.deepEqual(timeless(old, listed[0]), timeless(old, old))
  }
  const open = []
  for await (const each of keeper.sessions()) open.push(each)
  // The last one has made the requests that were not acknowledged.
  const known = sessions.slice(0, -1)
  assert.deepEqual(timeless(known, open.slice(0, known.length)), timeless(known, known))
}
