import { createHash } from 'node:crypto'
import type { JwtVerifier, VerifiedToken } from '../platform/jwt/verifier.js'
import type { LineLogger } from '../platform/log/logger.js'
import type { CertificateOwner } from '../platform/tls/certificate-names.js'
import type { ShownCredential } from '../protocol/link.js'
import { internalRefusal } from '../protocol/refusal.js'
import { AUTHORIZATION_LENGTH_MAX } from '../protocol/request-limits.js'

/** Never throws or rejects. `authorization` is the header's value, or ''. */
export type ReadCredential = (
  owner: CertificateOwner | undefined,
  authorization: string,
) => ShownCredential | Promise<ShownCredential>

const BEARER = /^Bearer (.+)$/i
/** A JWT has three parts. The last is empty if the token is unsigned. */
const JWT = /^[^.]*\.[^.]*\.[^.]*$/
const NONE: ShownCredential = ['none']

/**
 * Identifies a client by its token, or else by its certificate. Without `jwt`, JSON web tokens are refused.
 */
export function credentialReader(jwt: JwtVerifier | undefined, logger: LineLogger): ReadCredential {
  const failed = (error: Error): ShownCredential => {
    // Compare names, because importing the error classes would load jose on every node.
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
