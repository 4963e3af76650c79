import type { Command } from 'commander'
import { type LeaderView, Operator } from '../../client/reading/operator.js'
import { memberName } from '../../platform/member-id.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printJson } from '../printing/print.js'
import { type Column, renderTable } from '../printing/table.js'
import { addMembersAdd } from './members-add.js'
import { addMembersPromote } from './members-promote.js'
import { addMembersRemove } from './members-remove.js'
import { addMembersSync } from './members-sync.js'
import { addMembersUpdate } from './members-update.js'

const HELP = `
Examples:
  lockkeeper members
  lockkeeper members --json | jq '.members[] | select(.connected | not).id'

LAG is the number of log entries that the node has yet to receive. A node that
lost its disk has rejoined as a new member: 3#1 is node 3 after its first loss.

${exitCodesOfConnecting({ 0: 'listed' })}`

export function addMembers(program: Command): void {
  const members = program
    .command('members')
    .summary('list, add, promote, move and remove nodes')
    .description('Lists the members of the cluster. The commands below change them.')
    .addOption(jsonOption())
    .addOption(connectOption())
    .enablePositionalOptions()
    .addHelpText('after', HELP)
    .action(async ({ json = false }: JsonFlag, self: Command) => {
      using operator = new Operator(addressesOf(self))
      const seen = await operator.members()
      if (json) printJson(seen)
      else print(membersText(seen))
    })
  addMembersAdd(members)
  addMembersPromote(members)
  addMembersUpdate(members)
  addMembersRemove(members)
  addMembersSync(members)
}

interface MemberRow {
  readonly member: LeaderView['members'][number]
  readonly role: string
  readonly lag: number
}

const COLUMNS: readonly Column<MemberRow>[] = [
  { title: 'NODE', align: 'right', cell: ({ member }) => memberName(member.id) },
  { title: 'ROLE', cell: ({ role }) => role },
  { title: 'PEER ADDRESS', cell: ({ member }) => member.peerAddress },
  { title: 'CLIENT ADDRESS', cell: ({ member }) => member.clientAddress },
  { title: 'LAG', align: 'right', cell: ({ lag }) => String(lag) },
  { title: 'CONNECTED', cell: ({ member }) => (member.connected ? 'yes' : 'no') },
]

export function membersText({ leaderId, lastIndex, members, changing }: LeaderView): string {
  const rows = members.map((member) => ({
    member,
    role: member.id === leaderId ? 'leader' : member.voter ? 'voter' : 'learner',
    lag: lastIndex - member.matchIndex,
  }))
  const table = renderTable(COLUMNS, rows)
  return changing ? `${table}\n\nA change of the members is in progress.` : table
}
