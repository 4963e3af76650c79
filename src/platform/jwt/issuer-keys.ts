import { createPublicKey, type webcrypto } from 'node:crypto'
import { createLocalJWKSet, type JWK, type LocalJWKSet } from 'jose'
import type { LineLogger } from '../log/logger.js'
import { fingerprintOf } from '../tls/fingerprint.js'

/**
 * The algorithms for each curve or key type. Symmetric ones are excluded, because anyone who can verify such
 * a token can forge one.
 */
const ALGORITHMS_OF = new Map([
  ['RSA', ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512']],
  ['P-256', ['ES256']],
  ['P-384', ['ES384']],
  ['P-521', ['ES512']],
  ['Ed25519', ['EdDSA', 'Ed25519']],
])
export const ALGORITHMS: string[] = [...ALGORITHMS_OF.values()].flat()
const RSA_BITS_MIN = 2_048
const NOT_FOR_SIGNATURES = 'it is not meant for verifying signatures'

export interface IssuerKeys {
  /** The raw key file or response, kept to detect changes. */
  readonly text: string
  /** Finds the usable keys that match a token's header. */
  readonly find: LocalJWKSet
  /** The fingerprints of the usable keys. */
  readonly signers: readonly string[]
  /** True if keys are matched by `kid`. Otherwise, as with PEM keys, the token's `kid` is ignored. */
  readonly haveIds: boolean
  readonly unusable: readonly { readonly kid: string | undefined; readonly problem: string }[]
  readonly warnings: readonly string[]
}

/** Builds the key set. Unusable keys are left out, so that the others keep working. */
export function issuerKeys(text: string, keys: readonly JWK[], haveIds: boolean): IssuerKeys {
  const problems = keys.map(problemOf)
  const usable = keys.filter((_, k) => problems[k] === undefined)
  const unusable = keys.flatMap(({ kid }, k) => {
    const name = kid === undefined ? `number ${k + 1}` : JSON.stringify(kid)
    return problems[k] === undefined ? [] : { kid, problem: `the key ${name} can't be used: ${problems[k]}` }
  })
  const all = unusable.map(({ problem }) => problem)
  // Keys that are not for signatures normally cause no warning, because many issuers publish encryption keys
  // in the same set.
  const warnings =
    usable.length === 0
      ? [...all, 'there is no usable key']
      : all.filter((problem) => !problem.endsWith(NOT_FOR_SIGNATURES))
  const signers = usable.map((key) =>
    fingerprintOf(createPublicKey({ key: key as webcrypto.JsonWebKey, format: 'jwk' })),
  )
  return { text, find: createLocalJWKSet({ keys: usable }), signers, haveIds, unusable, warnings }
}

export function logUnusable({ warnings }: IssuerKeys, source: string, logger: LineLogger): void {
  for (const reason of warnings)
    logger.warn(
      { source, reason },
      'tokens that are signed with an unusable key are refused; replace the key',
    )
}

function problemOf(key: JWK): string | undefined {
  const { kty, crv, alg, use = 'sig', key_ops: operations = ['verify'] } = key
  if (key.d !== undefined || key.k !== undefined) return 'it is a secret key'
  if (use !== 'sig' || !String(operations).includes('verify')) return NOT_FOR_SIGNATURES
  if (String(operations) !== 'verify') return 'the "key_ops" of a public key must be only "verify"'
  const type = String(kty === 'RSA' ? kty : (crv ?? kty))
  const algorithms = ALGORITHMS_OF.get(type)
  if (algorithms === undefined)
    return `its type is ${type}, and not one of ${[...ALGORITHMS_OF.keys()].join(', ')}`
  if (alg !== undefined && !algorithms.includes(alg))
    return `its algorithm is ${alg}, and not one of ${algorithms.join(', ')}`
  try {
    const bits = createPublicKey({ key: key as webcrypto.JsonWebKey, format: 'jwk' }).asymmetricKeyDetails
      ?.modulusLength
    return bits !== undefined && bits < RSA_BITS_MIN
      ? `it has ${bits} bits, and RSA needs ${RSA_BITS_MIN}`
      : undefined
  } catch (error) {
    return `it is malformed (${(error as Error).message})`
  }
}
