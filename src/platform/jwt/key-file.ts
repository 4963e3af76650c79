import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { JWK } from 'jose'
import { foundInstead, toPem } from '../input/pem.js'
import { decodeText } from '../input/text.js'
import { CredentialsError } from '../tls/credential-files.js'
import { type IssuerKeys, issuerKeys } from './issuer-keys.js'

const PEM = /-----BEGIN ((?:RSA )?PUBLIC KEY|CERTIFICATE)-----[^-]+-----END \1-----/g
const JSON_START = /^\s*(\[\s*)?\{/

/**
 * Reads a JWKS, one JWK or a list of them, or public keys in PEM. Returns `before` if the file is unchanged.
 * Throws a `CredentialsError`.
 */
export function readKeys(path: string, before?: IssuerKeys): IssuerKeys {
  try {
    const bytes = readFileSync(path)
    const isJson = JSON_START.test(bytes.toString())
    const text = isJson ? decodeText(bytes) : toPem(bytes)
    if (text === before?.text) return before
    const { keys, haveIds } = isJson
      ? keysOfJson(JSON.parse(text))
      : { keys: (text.match(PEM) ?? []).map(toJwk), haveIds: false }
    if (keys.length === 0) throw new Error(`it has no public keys${foundInstead(text)}`)
    if (keys.some(({ d, k }) => d !== undefined || k !== undefined)) throw new Error('it has a secret key')
    return issuerKeys(text, keys, haveIds)
  } catch (cause) {
    throw new CredentialsError(
      `the keys for tokens in ${path} can't be used (${(cause as Error).message}): write a JWKS, or public keys in PEM`,
      { cause },
    )
  }
}

function keysOfJson(json: Record<string, unknown>): { keys: JWK[]; haveIds: boolean } {
  if (typeof json.jwks_uri === 'string')
    throw new Error(`it is a discovery document; the keys are at ${json.jwks_uri}`)
  if (Array.isArray(json.keys)) return { keys: json.keys, haveIds: true }
  const keys = ([json].flat() as JWK[]).filter(({ kty }) => kty !== undefined)
  return { keys, haveIds: keys.every(({ kid }) => kid !== undefined) }
}

function toJwk(pem: string): JWK {
  return createPublicKey(pem).export({ format: 'jwk' }) as JWK
}
