import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ConnectedClient } from '../access/caller.js'
import { Permission } from '../access/permissions.js'
import type { Undecoded } from '../messages/malformed.js'
import { inCallStep } from '../requests/call-step.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

const NO_POLICY = { ifRevision: 0, policy: undefined }

/**
 * Admits calls of `SetAccessPolicy`. Decoding such a request can take 10 ms and fifty times its size in
 * memory. So it is decoded only after the client's rate and permission are checked, and at most two are in
 * progress at once.
 */
export class PolicyRequests {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  #inProgress = 0

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  /**
   * Calls `perform` when this node's state is at least as new as the request, and settles with its result. If
   * the request is not admitted, this is recorded in the audit log, and the promise rejects with a
   * `RefusalError`.
   */
  async admit<Request>(
    client: ConnectedClient,
    decode: Undecoded<Request>,
    perform: (request: Request) => Promise<unknown>,
  ): Promise<unknown> {
    const refuse = (error: unknown): never => {
      client.audit?.('setAccessPolicy', NO_POLICY)(error instanceof RefusalError ? error.code : 'INTERNAL')
      throw error
    }
    await this.#confirmAllowed(client).catch(refuse)
    if (this.#inProgress >= NODE_LIMITS.policyCallsMax)
      refuse(new RefusalError('BUSY', 'other calls are setting the access policy; try again later'))
    this.#inProgress++
    try {
      return await perform(
        await inCallStep(this.#servedClients.context.readQueue, client, decode).catch(refuse),
      )
    } finally {
      this.#inProgress--
    }
  }

  async #confirmAllowed(client: ConnectedClient): Promise<void> {
    const { rates, context } = this.#servedClients
    const tooMany = rates.refusalOf('setAccessPolicy', client.principal)
    if (tooMany !== undefined) throw tooMany
    const permission = Permission.for('setAccessPolicy', NO_POLICY, client.principal, context)
    await this.#reads.confirm({ ...client, permission })
  }
}
