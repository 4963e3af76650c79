/** What the command line had in format 0 under other names. Scripts that use it keep working. */
import { type Command, Option } from 'commander'
import { wholeNumber } from './parsers.js'

/** To be called when all commands have been added. */
export function addDeprecated(program: Command): void {
  const named = (name: string): Command | undefined =>
    program.commands.find((command) => command.name() === name)
  const group = named('group')?.alias('queue')
  // By default, the usage has the alias.
  group?.configureHelp({ ...group.configureHelp(), commandUsage: () => `lockkeeper group ${group.usage()}` })
  const tokensAfter = new Option('--tokens-after <token>', 'deprecated: all new tokens are greater than this')
  named('restore')?.addOption(tokensAfter.argParser(wholeNumber(0, Number.MAX_SAFE_INTEGER)).hideHelp())
}
