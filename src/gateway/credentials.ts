import { createHash } from 'node:crypto'
import type { JwtVerifier, VerifiedToken } from '../platform/jwt/verifier.js'
import type { LineLogger } from '../platform/log/logger.js'
import type { CertificateOwner } from '../platform/tls/certificate-names.js'
import type { ShownCredential } from '../protocol/link.js'
import { internalRefusal } from '../protocol/refusal.js'
import { AUTHORIZATION_LENGTH_MAX } from '../protocol/request-limits.js'

/** Never throws or rejects. `authorization` is the header of that name, or empty. */
export type ReadCredential = (
  owner: CertificateOwner | undefined,
  authorization: string,
) => ShownCredential | Promise<ShownCredential>

const BEARER = /^Bearer (.+)$/i
/** Three parts. The last one is empty if it has no signature. */
const JWT = /^[^.]*\.[^.]*\.[^.]*$/
const NONE: ShownCredential = ['none']

/** Finds out what a client has shown: its token, or else its certificate. Without `jwt`, no such tokens are accepted. */
export function credentialReader(jwt: JwtVerifier | undefined, logger: LineLogger): ReadCredential {
  const failed = (error: Error): ShownCredential => {
    // By name, so that jose is loaded only by a node that needs it.
    if (error.name === 'InvalidTokenError') return unauthenticated(error.message)
    if (error.name === 'KeysUnavailableError') return ['invalid', 'BUSY', error.message]
    return ['invalid', 'INTERNAL', internalRefusal(logger, error).message]
  }
  return (owner, authorization) => {
    if (authorization === '') return owner === undefined ? NONE : ['certificate', owner.name, owner.roles]
    if (authorization.length > AUTHORIZATION_LENGTH_MAX) return tooLong(authorization)
    const [, token] = BEARER.exec(authorization) ?? []
    if (token === undefined)
      return unauthenticated('the header "authorization" is invalid: write "Bearer" and a token')
    const hash = createHash('sha256').update(token).digest('hex')
    if (!JWT.test(token)) return ['static', hash]
    if (jwt === undefined)
      return unauthenticated('this cluster accepts no JSON web tokens: configure them as auth.jwt')
    const known = jwt.remembered(hash)
    return known === undefined ? jwt.verify(token, hash).then(shown, failed) : shown(known)
  }
}

function shown({ name, roles, expiresMs, signer }: VerifiedToken): ShownCredential {
  return ['jwt', name, roles, expiresMs, signer]
}

function unauthenticated(message: string): ShownCredential {
  return ['invalid', 'UNAUTHENTICATED', message]
}

function tooLong({ length }: string): ShownCredential {
  const remedy = 'let the issuer of the token leave out claims, such as groups'
  return [
    'invalid',
    'LIMIT',
    `a token of ${length} bytes; the limit is ${AUTHORIZATION_LENGTH_MAX} bytes: ${remedy}`,
  ]
}
