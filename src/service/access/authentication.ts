import { checkPrincipalFields } from '../../machine/commands/generated.js'
import type { Timer } from '../../platform/clock.js'
import type { ShownCredential } from '../../protocol/link.js'
import { RefusalError } from '../../protocol/refusal.js'
import { queuedTimer } from '../requests/queued-timer.js'
import type { ServedClients } from '../served-clients.js'
import type { ServiceContext } from '../service-context.js'
import { ANONYMOUS, type ClientIdentity } from './client-identity.js'

/**
 * The longest timer for a token's expiry. Longer waits are split up, because timers overflow after 24 days
 * and the wall clock may change.
 */
const TIMER_MS_MAX = 60 * 60 * 1_000

export interface CredentialRules {
  /** True if clients need a name, as they do with TLS. */
  readonly isNameRequired: boolean
  readonly acceptsJwt: boolean
}

/**
 * Identifies the client of a call by the credential that it presented to the gateway.
 *
 * @throws RefusalError `UNAUTHENTICATED`, or `NO_LEADER` if another node may know its token
 */
export function identityOf(
  shown: ShownCredential,
  servedClients: ServedClients,
  rules: CredentialRules,
): ClientIdentity {
  const { policy, rules: access } = servedClients.context.replica.machine.access
  if (rules.isNameRequired && !rules.acceptsJwt && policy.tokens.length === 0 && needsStaticToken(shown)) {
    const remedy = "use a certificate, or create a token with 'lockkeeper token create'"
    throw unknownToken(servedClients, `this cluster accepts no tokens now; ${remedy}`)
  }
  if (shown[0] === 'invalid') throw new RefusalError(shown[1], shown[2])
  if (shown[0] === 'static') {
    const name = access.userOfToken(shown[1])
    if (name === undefined)
      throw unknownToken(servedClients, 'this token is unknown: it may have been revoked')
    return { name, roles: [], tokenHash: shown[1] }
  }
  const identity = shown[0] === 'none' ? ANONYMOUS : { name: shown[1], roles: shown[2], tokenHash: '' }
  // Check the size of the identity here, because reads and watches bypass the log's validation, and each role
  // adds to their cost.
  const problem = checkPrincipalFields(identity)
  if (problem !== undefined)
    throw unauthenticated(
      `the ${shown[0] === 'jwt' ? 'token' : 'certificate'} can't be used: ${problem.message}`,
    )
  if (identity.name === '' && rules.isNameRequired)
    throw unauthenticated('this client has no name: use a token, or a certificate with a subject')
  return identity
}

function needsStaticToken([kind]: ShownCredential): boolean {
  return kind === 'none' || kind === 'static'
}

/**
 * Returns the refusal of an unknown token. A node that may be behind says `NO_LEADER`, because most clients
 * treat `UNAUTHENTICATED` as final and lose their locks.
 */
function unknownToken({ isUpToDate }: ServedClients, message: string): RefusalError {
  if (isUpToDate) return unauthenticated(message)
  const problem = 'this node has not caught up, and may not know the newest tokens'
  return new RefusalError('NO_LEADER', `${problem}; send the same request to another node`)
}

/**
 * When a JWT expires, calls `halt` at once, and `end` later from the reply queue, because many streams may
 * share the token. Returns a function that cancels both, or undefined for other credentials.
 */
export function atExpiry(
  context: Pick<ServiceContext, 'clock' | 'replyQueue'>,
  connection: unknown,
  shown: ShownCredential,
  { halt, end }: { readonly halt?: () => void; readonly end: (refusal: RefusalError) => void },
): (() => void) | undefined {
  if (shown[0] !== 'jwt') return undefined
  const expiresMs = shown[3]
  let timer: Timer
  const wait = (): void => {
    const leftMs = expiresMs - Date.now()
    if (leftMs > 0) timer = context.clock.after(Math.min(leftMs, TIMER_MS_MAX), wait)
    else {
      halt?.()
      timer = queuedTimer(context, connection, 0, () =>
        end(unauthenticated('the token has expired; send a new one')),
      )
    }
  }
  wait()
  return () => timer.cancel()
}

function unauthenticated(message: string): RefusalError {
  return new RefusalError('UNAUTHENTICATED', message)
}
