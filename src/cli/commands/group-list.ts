import type { Command } from 'commander'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { validName } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printList } from '../printing/list.js'
import { MEMBERS } from '../printing/name.js'
import { printable, renderTable } from '../printing/table.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper group list workers
  lockkeeper group list workers --json | jq -r .data

${exitCodesOfConnecting({ 0: 'listed, even if there are no members' })}`

export function addGroupList(parent: Command): void {
  parent
    .command('list')
    .summary('list the members in order')
    .description('Lists the members of a group, in the order in which they joined.')
    .argument('<name>', 'name of the group', validName)
    .addOption(jsonOption('one member per line'))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { json = false }: JsonFlag, self: Command) => {
      await withReaders(addressesOf(self), ({ reader }) =>
        printList(reader.claims(name, 'members'), json, (members) =>
          members.length === 0 ? `"${printable(name)}" has no members.` : renderTable(MEMBERS, members),
        ),
      )
    })
}
