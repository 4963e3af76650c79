import type { JwtVerifier } from '../platform/jwt/verifier.js'
import type { AcceptedConnection } from '../platform/net/accepted-connection.js'
import type { Listener } from '../platform/net/listener.js'
import { RefusalError } from '../protocol/refusal.js'
import type { CoreLink } from './admission/core-link.js'

const SIGNER_WITHDRAWN = new RefusalError(
  'UNAUTHENTICATED',
  'the key that has signed the token is no longer accepted; send a new token',
)

/** Closes the connections and calls whose credential has been revoked, in every protocol. */
export class CredentialSweep {
  readonly #link: CoreLink
  readonly #listeners: readonly Listener[]
  readonly #jwt: JwtVerifier | undefined
  #doomed: readonly AcceptedConnection[] = []

  constructor(link: CoreLink, listeners: readonly Listener[], jwt: JwtVerifier | undefined) {
    this.#link = link
    this.#listeners = listeners
    this.#jwt = jwt
  }

  /** Must be called regularly, with the selectors of the revoked certificates. */
  run(revoked: ReadonlySet<string>): void {
    // Close the connections found by the previous run. The delay lets the core's refusals tell their clients
    // why.
    for (const connection of this.#doomed) connection.cut('its certificate is revoked')
    const open = revoked.size === 0 ? [] : this.#listeners.flatMap(({ connections }) => [...connections])
    this.#doomed = open.filter(({ selectors }) => selectors?.some((selector) => revoked.has(selector)))
    const signers = this.#jwt?.signers()
    if (signers === undefined) return
    for (const call of this.#link.calls.all())
      if (call.signer !== undefined && !signers.has(call.signer)) call.refuse(SIGNER_WITHDRAWN)
  }
}
