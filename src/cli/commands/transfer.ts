import type { Command } from 'commander'
import { Operator } from '../../client/reading/operator.js'
import { memberName } from '../../platform/member-id.js'
import { assertIncarnation } from '../members.js'
import { addressesOf, connectOption } from '../options.js'
import { member } from '../parsers.js'
import { exitCodesOfChanging } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper transfer
  lockkeeper transfer 3

${exitCodesOfChanging({
  0: 'the node is the leader',
  75: 'the node did not take over; the leader is the same as before',
})}`

export function addTransfer(program: Command): void {
  program
    .command('transfer')
    .summary('transfer leadership to another node')
    .description(
      'Transfers leadership to another node. No request of a client fails, unless most disks are slow.',
    )
    .argument('[node]', 'the new leader (default: an up-to-date voter, by priority)', member)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (to: number | undefined, _: object, self: Command) => {
      using operator = new Operator(addressesOf(self))
      const before = await operator.members()
      if (to !== undefined) assertIncarnation(before, to)
      // With id 0, the leader chooses its successor.
      await operator.change('transferLeadership', { id: to ?? 0 }, ({ leaderId }) =>
        to === undefined ? leaderId !== before.leaderId : leaderId === to,
      )
      const { leaderId } = await operator.members()
      print(`Node ${memberName(leaderId)} is the leader now.`)
    })
}
