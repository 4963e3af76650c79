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

${commandsOf(program, 'lockkeeper').join('\n')}
`
}

function commandsOf(parent: Command, prefix: string): string[] {
  return parent.commands.flatMap((command) => {
    const name = `${prefix} ${command.name()}`
    return [itemOf(name, command.description()), ...commandsOf(command, name)]
  })
}

function itemOf(term: string, description: string): string {
  return `- \`${term}\`: ${description.replace(/\s+/g, ' ').replace(/[*<]/g, '\\$&')}`
}
