import type { Command } from 'commander'
import { Operator } from '../../client/reading/operator.js'
import { memberName } from '../../platform/member-id.js'
import { assertIncarnation } from '../members.js'
import { addressesOf, connectOption } from '../options.js'
import { address, member } from '../parsers.js'
import { exitCodesOfChanging } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper members update 3 10.0.1.3:7201 10.0.1.3:7101

Stop the node, run this command, and start the node with its data and with the
new addresses in its configuration. If most nodes have moved already, start all
with a configuration that has the new addresses, and then run it for each one.

${exitCodesOfChanging({
  0: 'the node has these addresses',
  75: 'not committed in time; it may still take effect',
})}`

export function addMembersUpdate(members: Command): void {
  members
    .command('update')
    .summary('change the addresses of a node')
    .description('Changes the addresses at which other nodes and clients reach a member.')
    .argument('<node>', 'as "lockkeeper members" shows it', member)
    .argument('<peer>', 'new host:port for other nodes', address)
    .argument('<client>', 'new host:port for clients', address)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (id: number, peerAddress: string, clientAddress: string, _: object, self: Command) => {
      using operator = new Operator(addressesOf(self))
      assertIncarnation(await operator.members(), id)
      // Never infer success from the member list, which may show addresses that exist only in the leader's
      // configuration file.
      await operator.change('updateMember', { id, peerAddress, clientAddress }, () => false)
      print(`Node ${memberName(id)} is at ${peerAddress} for peers and at ${clientAddress} for clients now.`)
    })
}
