import { type Command, InvalidArgumentError, Option } from 'commander'
import { connectOption, tlsOption, tokenFileOption } from './options.js'
import { path, repeated } from './parsers.js'

/**
 * These commands run nodes, and refuse client options. Ignoring `--tls` would leave a node without the
 * requested TLS.
 */
const SERVERS = ['init', 'serve', 'dev', 'sale']
const PATH_NAME = /^(file|directory|directories)$/

/** Adds path parsing and the global options to every command. Call this after adding all commands. */
export function shareInput(parent: Command): void {
  for (const command of parent.commands) {
    readPaths(command)
    acceptGlobalOptions(command)
    shareInput(command)
  }
}

/** Parses as a path every value that the help calls a file or directory. */
function readPaths({ options, registeredArguments }: Command): void {
  for (const option of options)
    if (PATH_NAME.test(/<(\w+)>/.exec(option.flags)?.[1] ?? '') && !option.parseArg) option.argParser(path)
  for (const argument of registeredArguments)
    if (PATH_NAME.test(argument.name()) && !argument.parseArg)
      argument.argParser<unknown>((text, before) =>
        argument.variadic ? repeated(path)(text, before as string[] | undefined) : path(text),
      )
}

/**
 * Accepts the global options after the command's name too, but hides them from its help. `SERVERS` refuse
 * them.
 */
function acceptGlobalOptions(command: Command): void {
  const isServer = SERVERS.includes(command.name())
  for (const option of [connectOption(), tlsOption(), tokenFileOption()])
    if (!command.options.some(({ long }) => long === option.long))
      command.addOption((isServer ? new Option(option.flags).argParser(onlyForClients) : option).hideHelp())
}

function onlyForClients(): never {
  throw new InvalidArgumentError(
    'This option is for clients. A node takes its addresses and certificates from the file of "serve --config".',
  )
}
