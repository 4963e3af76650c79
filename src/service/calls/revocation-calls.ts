import { isNodeSelector } from '../../machine/commands/policy.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { nodeSelector } from '../../platform/tls/certificate-names.js'
import {
  type ListRevocationsRequest,
  LockkeeperService,
  type RemoveMemberRequest,
  type RevokeCertificatesRequest,
  type RevokeCertificatesResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { principalOf } from '../access/client-identity.js'
import { refusalIn } from '../messages/operations.js'
import { propose } from '../requests/proposal.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

export class RevocationCalls {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  readonly revokeCertificates = async (
    request: RevokeCertificatesRequest,
    caller: Caller,
  ): Promise<RevokeCertificatesResponse> => {
    await this.#reads.confirm(caller)
    if (!request.undo) await this.#checkMembers(request.selector)
    await revoke(this.#servedClients, caller, request)
    return {}
  }

  readonly listRevocations = (_: ListRevocationsRequest, caller: Caller): Promise<Buffer> =>
    this.#reads.read(caller, () => {
      const { replica, directory } = this.#servedClients.context
      const revocations = replica.machine.revocations.all.filter(({ selector }) =>
        directory.revoked.has(selector),
      )
      return LockkeeperService.listRevocations.responseSerialize({ revocations })
    })

  /**
   * Refuses a selector that matches a member. A cluster that has shut out its majority could not undo that,
   * and a member that can't call the others can't rejoin.
   */
  async #checkMembers(selector: string): Promise<void> {
    const { clusterId, directory, selectorsInUse } = this.#servedClients.context
    if (directory.revoked.has(selector)) return
    const isOfNode = isNodeSelector(selector)
    if (isOfNode && selector.endsWith(`@${clusterId}`))
      throw new RefusalError(
        'INVALID',
        `this is cluster '${clusterId}'; give only the number of its node, as in node:4`,
      )
    const members = directory.members()
    const used = isOfNode
      ? members.map(({ id }) => [nodeSelector(numberOf(id))])
      : await Promise.all(members.map(selectorsInUse))
    const member = members.find((_, k) => used[k]!.includes(selector))?.id
    if (member === undefined) return
    const replacement = selector.startsWith('name:') ? 'a certificate with another name' : 'a new certificate'
    const remedy = isOfNode ? 'remove it instead' : `give it ${replacement} first, or remove it`
    throw new RefusalError(
      'INVALID',
      `this would shut out node ${memberName(member)}, which is a member; ${remedy}`,
    )
  }
}

/**
 * Revokes the certificates of a member that is about to be removed. The revocation takes effect only with the
 * removal, so a crash between the two steps is harmless. With `rejoins`, undoes an earlier revocation
 * instead.
 */
export async function revokeWithRemoval(
  servedClients: ServedClients,
  caller: Caller,
  { id, rejoins = false }: RemoveMemberRequest,
): Promise<void> {
  const { replica, directory } = servedClients.context
  const selector = nodeSelector(numberOf(id))
  // A caller without a name means that the cluster has no TLS, and so no certificates to revoke.
  if (caller.principal.name === '' || !directory.peers().has(id)) return
  if (replica.machine.revocations.has(selector) === rejoins)
    await revoke(servedClients, caller, { selector, note: 'removed from the cluster', undo: rejoins })
}

async function revoke(
  servedClients: ServedClients,
  caller: Caller,
  request: RevokeCertificatesRequest,
): Promise<void> {
  const by = principalOf(caller.principal)
  const shown = caller.principal.selectors?.filter((selector) => !isNodeSelector(selector)) ?? []
  for (;;) {
    const ifRevision = servedClients.context.replica.machine.revocations.revision
    const reply = await propose(servedClients, caller, {
      op: 'revokeCertificates',
      ...request,
      ifRevision,
      shown,
      by,
    })
    if (reply.kind === 'accepted') return
    if (reply.kind !== 'refused' || reply.code !== 'BUSY') throw refusalIn(reply)
  }
}
