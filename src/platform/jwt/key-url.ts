import { readFile } from 'node:fs/promises'
import { createRemoteJWKSet, customFetch } from 'jose'
import type { LineLogger } from '../log/logger.js'
import { type IssuerKeys, issuerKeys, logUnusable } from './issuer-keys.js'

/** A key that the issuer has withdrawn is accepted for at most this long, unless the issuer is down. */
const MAX_AGE_MS = 5 * 60_000
/** A timer fetches keys of this age, so that no call waits for a slow issuer, not even the first one after a failover. */
const DUE_AGE_MS = 4 * 60_000
const RETRY_MS = 30_000
/** Anybody can send tokens with unknown keys, and must not be able to flood the issuer that way. */
const COOLDOWN_MS = 5_000

/**
 * The keys that an issuer publishes at its JWKS URL. While it is down, the last keys stay in use: otherwise every client would
 * lose its locks with it. jose's own cache would drop them, so it only fetches them.
 */
export class KeyUrl {
  readonly #url: string
  readonly #tokenFile: string | undefined
  readonly #logger: LineLogger
  #keys: IssuerKeys | undefined
  #attemptedMs = Number.NEGATIVE_INFINITY
  /** When the last attempt began that has ended. */
  #checkedMs = Number.NEGATIVE_INFINITY
  #attempt: Promise<boolean> | undefined
  #timer: NodeJS.Timeout | undefined

  /** `tokenFile` has a bearer token for the request, and is read for each. */
  constructor(url: string, tokenFile: string | undefined, logger: LineLogger) {
    this.#url = url
    this.#tokenFile = tokenFile
    this.#logger = logger
  }

  /** The same object until the keys change. Undefined until they have been fetched. */
  get keys(): IssuerKeys | undefined {
    return this.#keys
  }

  /** Also while they are being fetched: no call may pass with the old keys meanwhile. */
  get isOutdated(): boolean {
    return performance.now() - this.#checkedMs > MAX_AGE_MS
  }

  /** Resolves with false if the request has failed, or if it is too early for another. Never rejects. */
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
    // The error of an invalid header would show the token in the log.
    if (!/^[!-~]+$/.test(token)) throw new Error(`${this.#tokenFile} must have one token, and nothing else`)
    return { authorization: `Bearer ${token}` }
  }
}

/** The error of jose does not name the status. */
async function fetchKeys(url: string, options: RequestInit): Promise<Response> {
  const response = await fetch(url, options)
  if (response.status === 200) return response
  await response.body?.cancel()
  const isRedirect = response.status >= 300 && response.status < 400
  throw new Error(
    `the HTTP status is ${response.status}${isRedirect ? ', and redirects are not followed; give the final URL' : ''}`,
  )
}
