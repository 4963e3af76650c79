import type { Command } from 'commander'

/** Replaces commander's help command, which does not support subcommands as in `help members add`. */
export function addHelp(program: Command): void {
  program
    .command('help')
    .summary('print the help of a command')
    .description('Prints the help of a command.')
    .argument('[command...]', 'such as "lock" or "members add"')
    .action((names: readonly string[]) => {
      let command: Command = program
      for (const name of names) {
        const next = command.commands.find((each) => [each.name(), ...each.aliases()].includes(name))
        if (next === undefined) command.error(`error: unknown command '${name}'`)
        command = next
      }
      command.help()
    })
}
