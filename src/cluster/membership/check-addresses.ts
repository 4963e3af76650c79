import type { NodeId } from '../../../raft/index.js'
import { validateCommand } from '../../machine/commands/validate.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { isWildcard, parseAddress } from '../../platform/net/address.js'
import type { ChangeCode } from '../../replica/ports/member-requests.js'
import { ChangeRefused } from './change-refused.js'
import type { Addresses, ClusterMember } from './directory.js'

/** Throws a `ChangeRefused` unless node `id` can have these addresses among these members. */
export function checkAddresses(id: NodeId, addresses: Addresses, members: readonly ClusterMember[]): void {
  const problem = validateCommand({ op: 'setMemberAddresses', node: id, ...addresses })
  if (problem !== undefined) throw new ChangeRefused(problem.code as ChangeCode, problem.message)
  for (const address of [addresses.peer, addresses.client]) {
    const parsed = parseAddress(address)
    if (parsed === undefined || isWildcard(parsed)) {
      throw new ChangeRefused(
        'INVALID',
        `"${address}" is not a host:port address that others can reach; for example 10.0.0.4:7204`,
      )
    }
  }
  for (const member of members.filter((each) => numberOf(each.id) !== numberOf(id))) {
    const taken = [member.peer, member.client].find(
      (own) => own === addresses.peer || own === addresses.client,
    )
    if (taken !== undefined) {
      throw new ChangeRefused(
        'INVALID',
        `${taken} is an address of node ${memberName(member.id)}; give each node its own`,
      )
    }
  }
  if (addresses.peer === addresses.client) {
    throw new ChangeRefused(
      'INVALID',
      `${addresses.peer} can't be used for both nodes and clients; use two ports`,
    )
  }
}
