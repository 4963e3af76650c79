import { KeyObject, type webcrypto } from 'node:crypto'
import { decodeProtectedHeader, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose'
import type { JwtConfig } from '../config/config-schema.js'
import type { LineLogger } from '../log/logger.js'
import { fingerprintOf } from '../tls/fingerprint.js'
import { Reloaded } from '../tls/reloaded.js'
import { claimAt, isObject, rolesIn } from './claims.js'
import { ALGORITHMS, type IssuerKeys, logUnusable } from './issuer-keys.js'
import { readKeys } from './key-file.js'
import { KeyUrl } from './key-url.js'

/** How far the clocks of the issuer and of this node may differ. */
const TOLERANCE_S = 10
/**
 * The most JSON values in a token's header, which is parsed before the signature is checked. Huge forged
 * headers would bloat V8's internal tables, and cause long pauses.
 */
const HEADER_VALUES_MAX = 32
/**
 * The characters allowed in a token. jose ignores spaces, so a client could otherwise send endless variants
 * of one token, each of which would be verified and cached.
 */
const BASE64URL_PARTS = /^[\w.-]*$/
const DEFAULT_ROLES_CLAIM = 'roles'
const UNKNOWN_KEY = 'the token is not signed with a key that this cluster accepts'
const NO_KEYS =
  'the token is not signed with a key that this node knows; if the key is new, try again in a few seconds, and otherwise check the token and the log of the node'
const NOT_A_JWT = 'the token is not a valid JWT'
/** The size of the cache of verified tokens, enough for about 15,000 typical ones. */
const REMEMBERED_BYTES_MAX = 8 * 1024 * 1024
const TOKEN_OVERHEAD_BYTES = 320
const STRING_OVERHEAD_BYTES = 32

export interface VerifiedToken {
  readonly name: string
  /** The roles, without duplicates. */
  readonly roles: readonly string[]
  /** The expiry as wall-clock time, including the tolerance. */
  readonly expiresMs: number
  /** The fingerprint of the signing key. */
  readonly signer: string
}

interface SignedPayload {
  readonly payload: JWTPayload
  readonly key: object
}

/** A token was rejected. The message says why, and never contains the token. */
class InvalidTokenError extends Error {
  override readonly name = 'InvalidTokenError'
}

/** The token's key is unknown, and the keys cannot be refetched right now. The client may retry. */
class KeysUnavailableError extends Error {
  override readonly name = 'KeysUnavailableError'
}

/**
 * Verifies the JSON web tokens (JWT) of one issuer with its public keys from a file or a URL, which can
 * change at any time.
 */
export class JwtVerifier {
  readonly #config: JwtConfig
  readonly #logger: LineLogger
  readonly #keyFile: Reloaded<IssuerKeys> | undefined
  readonly #keyUrl: KeyUrl | undefined
  readonly #options: JWTVerifyOptions
  /** Verified tokens by hash, oldest first. */
  readonly #remembered = new Map<string, VerifiedToken>()
  readonly #signerByKey = new WeakMap<object, string>()
  #rememberedBytes = 0
  #hasWarnedOfRoles = false
  /** The keys with which the remembered tokens were verified. */
  #keys: readonly IssuerKeys[] = []

  /**
   * Throws a `CredentialsError` if the key file is unusable. An unreachable issuer does not prevent startup.
   */
  constructor(config: JwtConfig, logger: LineLogger) {
    this.#config = config
    this.#logger = logger
    const { keys, keysUrl, keysUrlTokenFile } = config
    if (keys !== undefined)
      this.#keyFile = new Reloaded(
        (before) => {
          const read = readKeys(keys, before)
          if (read !== before) logUnusable(read, keys, logger)
          return read
        },
        ({ message }) =>
          logger.error({ reason: message }, 'new keys for tokens are not used; those before stay in use'),
      )
    if (keysUrl !== undefined) this.#keyUrl = new KeyUrl(keysUrl, keysUrlTokenFile, logger)
    void this.#keyUrl?.refresh()
    const { issuer, audience } = config
    this.#options = {
      issuer,
      audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp'],
      clockTolerance: TOLERANCE_S,
    }
  }

  signers(): ReadonlySet<string> {
    return new Set(this.#currentKeys().flatMap(({ signers }) => signers))
  }

  /** Returns the cached result for the token with this hash, or undefined if the token must be verified. */
  remembered(hash: string): VerifiedToken | undefined {
    if (this.#keyUrl?.isOutdated) return undefined
    this.#currentKeys()
    const token = this.#remembered.get(hash)
    if (token === undefined || token.expiresMs > Date.now()) return token
    this.#forget(hash, token)
    return undefined
  }

  /** Rejects with an `InvalidTokenError` or a `KeysUnavailableError`. */
  async verify(token: string, hash: string): Promise<VerifiedToken> {
    const isFresh = this.#keyUrl?.isOutdated === true && (await this.#keyUrl.refresh())
    const verified = await this.#verifyWithKnownKeys(token, hash)
    if (verified !== undefined) return verified
    if (this.#keyUrl === undefined || isFresh)
      throw this.#unusableKey(token) ?? new InvalidTokenError(UNKNOWN_KEY)
    if (!(await this.#keyUrl.refresh())) throw this.#unusableKey(token) ?? new KeysUnavailableError(NO_KEYS)
    const again = await this.#verifyWithKnownKeys(token, hash)
    if (again === undefined) throw this.#unusableKey(token) ?? new InvalidTokenError(UNKNOWN_KEY)
    return again
  }

  /** Returns an error if the token's `kid` names a key that was left out as unusable. */
  #unusableKey(token: string): InvalidTokenError | undefined {
    const key = this.#keys
      .flatMap(({ unusable }) => unusable)
      .find(({ kid }) => kid === decodeProtectedHeader(token).kid)
    return key && new InvalidTokenError(`${UNKNOWN_KEY}; ${key.problem}`)
  }

  /** Resolves with undefined if no known key has signed the token. */
  async #verifyWithKnownKeys(token: string, hash: string): Promise<VerifiedToken | undefined> {
    // A concurrent call may have verified the same token meanwhile.
    const known = this.remembered(hash)
    if (known !== undefined) return known
    const keys = this.#currentKeys()
    const payload = await this.#payloadOf(token, keys)
    if (payload === undefined) return undefined
    const verified = this.#toVerified(payload)
    if (keys === this.#keys && !this.#remembered.has(hash)) this.#remember(hash, verified)
    return verified
  }

  /** Returns the current keys, as the same array until they change. A change clears the remembered tokens. */
  #currentKeys(): readonly IssuerKeys[] {
    const keys = [this.#keyFile?.current(), this.#keyUrl?.keys].filter((each) => each !== undefined)
    if (keys.some((each, k) => each !== this.#keys[k])) {
      this.#keys = keys
      this.#remembered.clear()
      this.#rememberedBytes = 0
    }
    return this.#keys
  }

  #remember(hash: string, token: VerifiedToken): void {
    this.#remembered.set(hash, token)
    this.#rememberedBytes += bytesOf(token)
    for (const oldest of this.#remembered) {
      if (this.#rememberedBytes <= REMEMBERED_BYTES_MAX) return
      this.#forget(...oldest)
    }
  }

  #forget(hash: string, token: VerifiedToken): void {
    this.#remembered.delete(hash)
    this.#rememberedBytes -= bytesOf(token)
  }

  async #payloadOf(token: string, sources: readonly IssuerKeys[]): Promise<SignedPayload | undefined> {
    if (!BASE64URL_PARTS.test(token)) throw new InvalidTokenError(NOT_A_JWT)
    const header = Buffer.from(token.split('.', 1)[0]!, 'base64url').toString('latin1')
    const values = header.split(/[,[{]/, HEADER_VALUES_MAX + 2).length - 1
    if (values > HEADER_VALUES_MAX)
      throw new InvalidTokenError(`the header of the token has more than ${HEADER_VALUES_MAX} values`)
    for (const keys of sources) {
      try {
        return await verifyWith(keys, token, this.#options)
      } catch (error) {
        if (!(error instanceof errors.JOSEError)) throw error
        const isOfOtherKey =
          error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed
        if (!isOfOtherKey) throw new InvalidTokenError(this.#problemOf(error))
      }
    }
    return undefined
  }

  #toVerified({ payload, key }: SignedPayload): VerifiedToken {
    const { nameClaim } = this.#config
    const name = claimAt(payload, nameClaim)
    if (typeof name !== 'string' || name === '')
      throw new InvalidTokenError(`the token has no name in the claim "${nameClaim}"`)
    const signer = this.#signerByKey.get(key) ?? fingerprintOf(KeyObject.from(key as webcrypto.CryptoKey))
    this.#signerByKey.set(key, signer)
    return {
      name,
      signer,
      roles: this.#rolesOf(payload, name),
      expiresMs: (payload.exp! + TOLERANCE_S) * 1_000,
    }
  }

  /**
   * Returns the token's roles. If a custom roles claim is malformed this throws, and if it is missing this
   * warns once, because a lost role may be one that denies access.
   */
  #rolesOf(payload: JWTPayload, user: string): string[] {
    const { rolesClaim } = this.#config
    const value = claimAt(payload, rolesClaim)
    if (rolesClaim === DEFAULT_ROLES_CLAIM) return rolesIn(value, rolesClaim)
    if ([value].flat().some(isObject))
      throw new InvalidTokenError(
        `the claim "${rolesClaim}" of the token has objects, not names of roles; set auth.jwt.rolesClaim to the path of a list of strings, such as realm_access.roles`,
      )
    if (value === undefined && !this.#hasWarnedOfRoles) {
      this.#hasWarnedOfRoles = true
      const claims = Object.keys(payload)
      this.#logger.warn(
        { rolesClaim, user, claims },
        'a token lacks the claim of auth.jwt.rolesClaim, and gives no roles; this is logged once',
      )
    }
    return rolesIn(value, rolesClaim)
  }

  #problemOf(error: errors.JOSEError): string {
    const { issuer, audience } = this.#config
    if (error instanceof errors.JWTExpired)
      return `the token expired at ${new Date(error.payload.exp! * 1_000).toISOString()}`
    if (error instanceof errors.JWTClaimValidationFailed) {
      if (error.claim === 'iss') return `the issuer of the token is not "${issuer}"`
      if (error.claim === 'aud') return `the token is not for the audience "${audience}"`
      if (error.claim === 'nbf') return 'the token is not valid yet'
      return `the claim "${error.claim}" of the token is ${error.reason}`
    }
    if (error instanceof errors.JOSEAlgNotAllowed) return 'the algorithm of the token is not accepted'
    return NOT_A_JWT
  }
}

function bytesOf({ name, roles }: VerifiedToken): number {
  return [name, ...roles].reduce(
    (bytes, { length }) => bytes + STRING_OVERHEAD_BYTES + 2 * length,
    TOKEN_OVERHEAD_BYTES,
  )
}

async function verifyWith(
  keys: IssuerKeys,
  token: string,
  options: JWTVerifyOptions,
): Promise<SignedPayload> {
  try {
    return await jwtVerify(
      token,
      ({ kid, ...header }) => keys.find(keys.haveIds ? { ...header, kid } : header),
      options,
    )
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error
    for await (const key of error) {
      const verified = await jwtVerify(token, key, options).catch((each: unknown) => {
        if (!(each instanceof errors.JWSSignatureVerificationFailed)) throw each
      })
      if (verified !== undefined) return { payload: verified.payload, key }
    }
    throw new errors.JWSSignatureVerificationFailed()
  }
}
