import type { Command } from 'commander'
import { COMMANDS } from '../command-table.js'
import { programWith } from '../root-command.js'
import { completeVersion } from '../version.js'
import { commandName } from './command-name.js'
import { runAndExit } from './run-and-exit.js'

/**
 * Loads only the named command. Only help, completion and suggestions for unknown words need all commands.
 */
async function programFor(args: readonly string[]): Promise<Command> {
  const name = commandName(args)
  const load = Object.values(COMMANDS).find((group) => Object.hasOwn(group, name))?.[name]
  if (load !== undefined && name !== 'help') return programWith(await load(), args)
  const { createProgram } = await import('../program.js')
  return createProgram(args)
}

await runAndExit(async (args) => {
  const program = await programFor(args)
  if (args[0] === 'complete') {
    const { complete } = await import('../commands/completion.js')
    return await complete(program, args.slice(1))
  }
  try {
    await program.parseAsync(args, { from: 'user' })
  } catch (error) {
    await completeVersion(error)
    throw error
  }
})
