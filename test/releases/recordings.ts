/**
 * What each release has left in `recorded/<version>/`. These files are written once, by `record/main.ts` in a build of that
 * release, and never again: if a test that reads them fails, today's code has broken a promise. The stored data of every release is kept,
 * and what its programs rely on only for the last one.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliDecompressSync } from 'node:zlib'

export const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
export const RECORDED = join(ROOT, 'test/releases/recorded')

/** The versions that have been recorded, from the oldest to the newest. */
export function releases(): string[] {
  const versions = readdirSync(RECORDED).sort(new Intl.Collator('en', { numeric: true }).compare)
  assert.notEqual(versions.length, 0)
  return versions
}

export function lastRelease(): string {
  return releases().at(-1)!
}

/** A recording is JSON, compressed with Brotli. Its bytes are Latin-1 strings, which compress better than base64. */
export function readRecording<T>(release: string, name: string): T {
  return JSON.parse(brotliDecompressSync(readFileSync(join(RECORDED, release, `${name}.json.br`))).toString())
}

/** The value as it is recorded. The message of a refusal is left out: it is for people, and may be improved. */
export function asRecorded<T>(value: T): T {
  return JSON.parse(
    JSON.stringify(value, function (key, field) {
      return key === 'message' && this.kind === 'refused' ? undefined : field
    }),
  )
}

/** Like `deepEqual`, but objects may have gained fields since the recording. The error names the first difference. */
export function assertAsRecorded(actual: unknown, recorded: unknown, what: string): void {
  const difference = differenceOf(actual, recorded)
  if (difference !== undefined) assert.fail(`${what}${difference}`)
}

function differenceOf(actual: unknown, recorded: unknown): string | undefined {
  if (actual === recorded) return undefined
  if (!isObject(actual) || !isObject(recorded))
    return ` is ${JSON.stringify(actual)}, but the release had ${JSON.stringify(recorded)}`
  for (const key of Array.isArray(recorded) ? ['length', ...recorded.keys()] : Object.keys(recorded)) {
    const difference = differenceOf(actual[key], recorded[key])
    if (difference !== undefined) return `.${key}${difference}`
  }
  return undefined
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}
