import type { Command } from 'commander'

/** The manual page of the command line, in the macros of man(7). */
export function manualPage(program: Command, version: string): string {
  return [
    `.TH LOCKKEEPER 1 "" "lockkeeper ${version}" "User commands"`,
    '.SH NAME',
    'lockkeeper \\- locks, leader elections and groups for distributed programs',
    '.SH SYNOPSIS',
    '.B lockkeeper',
    '[options] <command>',
    '.SH OPTIONS',
    ...optionsOf(program),
    ...commandsIn(program, ''),
    '',
  ].join('\n')
}

function commandsIn(parent: Command, prefix: string): string[] {
  return parent
    .createHelp()
    .visibleCommands(parent)
    .flatMap((command) => {
      const name = `${prefix}${command.name()}`
      return [
        `.SH ${escaped(name).toUpperCase()}`,
        `.B lockkeeper ${escaped(name)}`,
        escaped(command.usage()),
        '.PP',
        escaped(command.description()),
        ...optionsOf(command),
        ...commandsIn(command, `${name} `),
      ]
    })
}

function optionsOf(command: Command): string[] {
  const help = command.createHelp()
  return help
    .visibleOptions(command)
    .flatMap((option) => ['.TP', `.B ${escaped(option.flags)}`, escaped(help.optionDescription(option))])
}

/** A line that begins with a dot or a quote would be a macro. */
function escaped(text: string): string {
  return text
    .replace(/\\/g, '\\e')
    .replace(/-/g, '\\-')
    .replace(/^(?=[.'])/gm, '\\&')
}
