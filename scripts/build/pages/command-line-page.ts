import type { Command } from 'commander'
import { createProgram } from '../../../src/cli/program.js'

/** The page lists these once, with the options of the program. */
const COMMON_FLAGS = ['--connect', '--help']

export function commandLinePage(): string {
  const program = createProgram([])
  return `# Command line

\`npm run generate\` writes this page from \`src/cli/commands\`. \`lockkeeper help COMMAND\` adds examples, details and the exit codes of
each command.

Except for \`--version\`, these options work anywhere before \`--\`. [Input](input.md) has the forms of durations, addresses and paths.

${termsOf(program, []).join('\n')}

${sectionsOf(program, 'lockkeeper').join('\n\n')}
`
}

function sectionsOf(parent: Command, prefix: string): string[] {
  return parent.commands.flatMap((command) => {
    const name = `${prefix} ${command.name()}`
    const level = '#'.repeat(name.split(' ').length)
    const usage = `\`${name} ${command.usage()}\``
    const parts = [
      `${level} ${name}`,
      usage,
      escaped(command.description()),
      termsOf(command, COMMON_FLAGS).join('\n'),
    ]
    return [parts.filter(Boolean).join('\n\n'), ...sectionsOf(command, name)]
  })
}

/** Returns a list item for each argument and option. */
function termsOf(command: Command, omittedFlags: readonly string[]): string[] {
  const help = command.createHelp()
  const options = help.visibleOptions(command).filter(({ long }) => !omittedFlags.includes(long!))
  return [
    ...help
      .visibleArguments(command)
      .map((each) => [`<${each.name()}>`, help.argumentDescription(each)] as const),
    ...options.map((each) => [each.flags, help.optionDescription(each)] as const),
  ].map(([term, description]) => `- \`${term}\`: ${escaped(description)}`)
}

function escaped(text: string): string {
  return text.replace(/\s+/g, ' ').replace(/[*<]/g, '\\$&')
}
