import { createHash } from 'node:crypto'
import { REDIS_LIMITS } from './limits.js'
import { compileScript, type LuaScript } from './lua/script.js'

/** The memory that an entry uses in addition to its source. */
const ENTRY_BYTES = 256

/**
 * One node's scripts, by SHA-1. Evicting the oldest is safe, because clients resend a script after
 * `NOSCRIPT`.
 */
export class ScriptCache {
  readonly #entries = new Map<string, { readonly script: LuaScript; readonly bytes: number }>()
  #bytes = 0

  get(sha: string): LuaScript | undefined {
    return this.#entries.get(sha.toLowerCase())?.script
  }

  /** Returns the SHA-1. Throws as `compileScript` does. */
  load(source: string): string {
    const sha = createHash('sha1').update(source, 'latin1').digest('hex')
    const entry = this.#entries.get(sha) ?? {
      script: compileScript(source),
      bytes: source.length + ENTRY_BYTES,
    }
    if (!this.#entries.delete(sha)) this.#bytes += entry.bytes
    this.#entries.set(sha, entry)
    for (const [oldest, { bytes }] of this.#entries) {
      if (this.#bytes <= REDIS_LIMITS.cachedScriptBytesMax) break
      this.#entries.delete(oldest)
      this.#bytes -= bytes
    }
    return sha
  }
}
