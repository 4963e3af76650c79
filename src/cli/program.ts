import type { Command } from 'commander'
import { COMMANDS } from './command-table.js'
import { programWith } from './root-command.js'

const GROUPS = await Promise.all(
  Object.entries(COMMANDS).map(async ([heading, loaders]) => ({
    heading,
    commands: await Promise.all(Object.values(loaders).map((load) => load())),
  })),
)

export function createProgram(args: readonly string[]): Command {
  return programWith(addCommands, args)
}

function addCommands(program: Command): void {
  for (const { heading, commands } of GROUPS) {
    program.commandsGroup(heading)
    for (const add of commands) add(program)
  }
}
