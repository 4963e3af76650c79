import type { Command } from 'commander'
import { Operator } from '../../client/reading/operator.js'
import { memberName } from '../../platform/member-id.js'
import { assertIncarnation, findMember } from '../members.js'
import { addressesOf, connectOption } from '../options.js'
import { member } from '../parsers.js'
import { exitCodesOfChanging } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper members remove 2

The node may be running or not, and may be the leader. Afterwards stop it, and
never use its number again. With TLS, its certificates are revoked.

${exitCodesOfChanging({
  0: 'the node is not a member',
  75: 'too few of the remaining voters are running',
})}`

export function addMembersRemove(members: Command): void {
  members
    .command('remove')
    .summary('remove a node from the cluster')
    .description('Removes a node from the cluster.')
    .argument('<node>', 'as "lockkeeper members" shows it', member)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (id: number, _: object, self: Command) => {
      using operator = new Operator(addressesOf(self))
      const seen = await operator.members()
      assertIncarnation(seen, id)
      if (findMember(seen, id) === undefined) {
        const names = seen.members.map((each) => memberName(each.id)).join(', ')
        return print(`Node ${memberName(id)} is not a member; nothing was changed. The members are ${names}.`)
      }
      await operator.change('removeMember', { id }, (after) => findMember(after, id) === undefined)
      print(`Removed node ${memberName(id)}. Stop it, and never use its number again.`)
    })
}
