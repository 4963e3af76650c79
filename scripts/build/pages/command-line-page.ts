import type { Command } from 'commander'
import { createProgram } from '../../../src/cli/program.js'

export function commandLinePage(): string {
  const program = createProgram([])
  const help = program.createHelp()
  const options = help.visibleOptions(program).map((each) => itemOf(each.flags, help.optionDescription(each)))
  return `# Command line

\`lockkeeper help COMMAND\` has the options, examples and exit codes of each command. \`npm run generate\` writes this page from \`src/cli/commands\`.

Except for \`--version\`, these options work anywhere before \`--\`. The configuration says [how values are written](configuration.md#how-values-are-written).

${options.join('\n')}

## Commands

${commandsOf(program).join('\n')}
`
}

/** The help of a command describes its subcommands, so the page only names them. */
function commandsOf(program: Command): string[] {
  return program.commands.map((command) => {
    const subcommands = command.commands.map((each) => `\`${each.name()}\``).join(', ')
    const item = itemOf(`lockkeeper ${command.name()}`, command.description())
    return subcommands === '' ? item : `${item} It has ${subcommands}.`
  })
}

function itemOf(term: string, description: string): string {
  return `- \`${term}\`: ${description.replace(/\s+/g, ' ').replace(/[*<]/g, '\\$&')}`
}
