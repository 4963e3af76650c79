import type { Command } from 'commander'
import { addGroupJoin } from './group-join.js'
import { addGroupList } from './group-list.js'
import { addGroupWatch } from './group-watch.js'

const HELP = `
Examples:
  lockkeeper group join workers --data "$(hostname)" -- ./work
  lockkeeper group list workers
  lockkeeper group watch workers --json | jq -r .kind

Members do not block each other. A member leaves when its command exits. If its
session expires, it is missing until it has joined again. The fencing token of a
member shows its place in the order.

Each command has its own help, for example: lockkeeper help group join`

export function addGroup(program: Command): void {
  const group = program
    .command('group')
    .summary('join, list or watch a group')
    .description('A group has members, in the order in which they joined.')
    .helpCommand(false)
    .addHelpText('after', HELP)
  addGroupJoin(group)
  addGroupList(group)
  addGroupWatch(group)
}
