import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createLocalJWKSet, type JSONWebKeySet, type JWK, type LocalJWKSet } from 'jose'
import { CredentialsError } from '../tls/credential-files.js'

const PEM = /-----BEGIN ((?:RSA )?PUBLIC KEY|CERTIFICATE)-----[^-]+-----END \1-----/g

/** The public keys of an issuer of tokens. */
export interface IssuerKeys {
  /** Of the file. */
  readonly text: string
  /** Finds the keys that a token may be signed with, by its header. */
  readonly find: LocalJWKSet
  /** In a JWKS. Keys in PEM have no names, so each may be that of a token. */
  readonly haveIds: boolean
}

/** Reads a JWKS, or public keys in PEM. Returns `before` if the file is the same. Throws a `CredentialsError`. */
export function readKeys(path: string, before?: IssuerKeys): IssuerKeys {
  try {
    const text = readFileSync(path, 'utf8')
    if (text === before?.text) return before
    const haveIds = text.trimStart().startsWith('{')
    const keys = haveIds ? (JSON.parse(text) as JSONWebKeySet).keys : (text.match(PEM) ?? []).map(toJwk)
    if (!Array.isArray(keys) || keys.length === 0) throw new Error('it has no public keys')
    if (keys.some(({ d, k }) => d !== undefined || k !== undefined)) throw new Error('it has a secret key')
    return { text, find: createLocalJWKSet({ keys }), haveIds }
  } catch (cause) {
    throw new CredentialsError(
      `the keys for tokens in ${path} can't be used (${(cause as Error).message}): write a JWKS, or public keys in PEM`,
      { cause },
    )
  }
}

function toJwk(pem: string): JWK {
  return createPublicKey(pem).export({ format: 'jwk' }) as JWK
}
