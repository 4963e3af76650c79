import type { ConnectedClient } from './caller.js'
import type { Undecoded } from './malformed.js'
import { Permission } from './permissions.js'
import { RefusalError } from './refusal.js'
import type { ServiceContext } from './service-context.js'
import type { StateReads } from './state-reads.js'

const IN_PROGRESS_MAX = 2

const NO_POLICY = { ifRevision: 0, policy: undefined }

/**
 * Admits calls of `SetAccessPolicy`. Decoded, such a request may take fifty times its size, and some 10 ms. So it is decoded only if
 * its client has the permission, and only a few are at a time. Until then the port counts its bytes.
 */
export class PolicyRequests {
  readonly #context: ServiceContext
  readonly #reads: StateReads
  #inProgress = 0

  constructor(context: ServiceContext, reads: StateReads) {
    this.#context = context
    this.#reads = reads
  }

  /** Calls `perform` when this node's state is at least as new as the request. Rejects as that does, or with a `RefusalError`. */
  async admit<Request>(
    client: ConnectedClient,
    decode: Undecoded<Request>,
    perform: (request: Request) => Promise<unknown>,
  ): Promise<unknown> {
    await this.#confirmPermission(client)
    if (this.#inProgress >= IN_PROGRESS_MAX)
      throw new RefusalError('BUSY', 'other calls are setting the access policy; try again later')
    this.#inProgress++
    try {
      return await perform(await this.#context.readQueue.run(client.connection, decode))
    } finally {
      this.#inProgress--
    }
  }

  async #confirmPermission(client: ConnectedClient): Promise<void> {
    const permission = Permission.for('setAccessPolicy', NO_POLICY, client.principal, this.#context.replica)
    try {
      await this.#reads.confirm({ ...client, permission })
    } catch (error) {
      const code = error instanceof RefusalError ? error.code : undefined
      if (code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED')
        client.audit?.('setAccessPolicy', {})(code)
      throw error
    }
  }
}
