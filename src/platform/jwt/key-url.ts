import { readFile } from 'node:fs/promises'
import { createRemoteJWKSet, customFetch } from 'jose'
import type { LineLogger } from '../log/logger.js'
import { type IssuerKeys, issuerKeys, logUnusable } from './issuer-keys.js'

/**
 * The maximum age of the cached keys, unless the issuer is down. It bounds how long a withdrawn key is
 * accepted.
 */
const MAX_AGE_MS = 5 * 60_000
/** Keys are refetched in the background at this age, so that no call has to wait for a slow issuer. */
const DUE_AGE_MS = 4 * 60_000
const RETRY_MS = 30_000
/** The minimum time between fetches, so that tokens with unknown keys cannot be used to flood the issuer. */
const COOLDOWN_MS = 5_000

/**
 * Caches the keys at an issuer's JWKS URL. While the issuer is down, the last keys stay in use, so that
 * clients keep their locks. jose's own cache would drop them, so jose is used only for fetching.
 */
export class KeyUrl {
  readonly #url: string
  readonly #tokenFile: string | undefined
  readonly #logger: LineLogger
  #keys: IssuerKeys | undefined
  #attemptedMs = Number.NEGATIVE_INFINITY
  /** The start time of the last completed fetch, successful or not. */
  #checkedMs = Number.NEGATIVE_INFINITY
  #attempt: Promise<boolean> | undefined
  #timer: NodeJS.Timeout | undefined

  /** `tokenFile` contains a bearer token, and is reread for each request. */
  constructor(url: string, tokenFile: string | undefined, logger: LineLogger) {
    this.#url = url
    this.#tokenFile = tokenFile
    this.#logger = logger
  }

  /** Returns the same object until the keys change, and undefined before the first successful fetch. */
  get keys(): IssuerKeys | undefined {
    return this.#keys
  }

  /**
   * True if the keys must be refetched before use. It stays true until that fetch ends, so that no token is
   * verified with the old keys meanwhile.
   */
  get isOutdated(): boolean {
    return performance.now() - this.#checkedMs > MAX_AGE_MS
  }

  /** Fetches the keys. Resolves with false if the fetch fails or the cooldown forbids one. Never rejects. */
  async refresh(): Promise<boolean> {
    if (this.#attempt === undefined && performance.now() - this.#attemptedMs >= COOLDOWN_MS) {
      this.#attemptedMs = performance.now()
      this.#attempt = this.#fetch().then((isFetched) => {
        this.#attempt = undefined
        this.#checkedMs = this.#attemptedMs
        clearTimeout(this.#timer)
        this.#timer = setTimeout(() => this.refresh(), isFetched ? DUE_AGE_MS : RETRY_MS).unref()
        return isFetched
      })
    }
    return (await this.#attempt) ?? false
  }

  async #fetch(): Promise<boolean> {
    const url = this.#url
    try {
      const remote = createRemoteJWKSet(new URL(url), {
        headers: await this.#headers(),
        [customFetch]: fetchKeys,
      })
      await remote.reload()
      const jwks = remote.jwks()!
      const text = JSON.stringify(jwks)
      if (text === this.#keys?.text) return true
      this.#keys = issuerKeys(text, jwks.keys, true)
      logUnusable(this.#keys, url, this.#logger)
      this.#logger.info({ url, ids: jwks.keys.map(({ kid }) => kid) }, 'fetched new keys for tokens')
      return true
    } catch (error) {
      const { message, cause } = error as Error
      const reason = cause instanceof Error ? `${message}: ${cause.message}` : message
      this.#logger.warn({ url, reason }, "can't fetch the keys for tokens; those before stay in use")
      return false
    }
  }

  async #headers(): Promise<Record<string, string>> {
    if (this.#tokenFile === undefined) return {}
    const token = (await readFile(this.#tokenFile, 'utf8')).trim()
    // Check the token here, because the error for an invalid header would leak it into the log.
    if (!/^[!-~]+$/.test(token)) throw new Error(`${this.#tokenFile} must have one token, and nothing else`)
    return { authorization: `Bearer ${token}` }
  }
}

/** Wraps `fetch` to report the HTTP status, which jose's error omits. */
async function fetchKeys(url: string, options: RequestInit): Promise<Response> {
  const response = await fetch(url, options)
  if (response.status === 200) return response
  await response.body?.cancel()
  const isRedirect = response.status >= 300 && response.status < 400
  throw new Error(
    `the HTTP status is ${response.status}${isRedirect ? ', and redirects are not followed; give the final URL' : ''}`,
  )
}
