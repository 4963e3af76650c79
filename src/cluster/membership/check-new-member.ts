import type { NodeId } from '../../../raft/index.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import type { MemberProgress } from '../../replica/ports/member-requests.js'
import { ChangeRefused } from './change-refused.js'
import { checkAddresses } from './check-addresses.js'
import type { Addresses } from './directory.js'

export function checkNewMember(id: NodeId, addresses: Addresses, members: readonly MemberProgress[]): void {
  const incarnations = members.filter((each) => numberOf(each.id) === numberOf(id))
  const last = incarnations.at(-1)
  if (last !== undefined && last.id >= id) {
    const what = last.isVoter ? 'voter' : 'learner; give it a vote with "lockkeeper members promote"'
    throw new ChangeRefused(
      'INVALID',
      `node ${memberName(last.id)} is already a ${what}; a new node needs a number that was never used, and "lockkeeper members update" changes addresses`,
    )
  }
  const running = incarnations.find(({ connected }) => connected)
  if (running !== undefined)
    throw new ChangeRefused('NOT_READY', `member ${memberName(running.id)} is running; stop it first`)
  checkAddresses(id, addresses, members)
}
