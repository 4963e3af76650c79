import type { Command, Option } from 'commander'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { createProgram } from '../../../src/cli/program.js'

/** Commands, arguments, flags and exit codes. */
export function commandLineSurface(): string[] {
  const codes = Object.entries(EXIT).map(([meaning, code]) => `exit code ${meaning}: ${code}`)
  return [...codes, ...linesOf(createProgram([]), 'command')]
}

function linesOf(command: Command, parent: string): string[] {
  return [command.name(), ...command.aliases()].flatMap((name) => {
    const path = `${parent} ${name}`
    const own = [...argumentsOf(command), ...command.options.flatMap(flagsOf), ...exitCodesOf(command)]
    return [
      path,
      ...own.map((line) => `${path}: ${line}`),
      ...command.commands.flatMap((each) => linesOf(each, path)),
    ]
  })
}

function argumentsOf({ registeredArguments }: Command): string[] {
  return registeredArguments.flatMap(({ required, variadic }, k) => [
    `argument ${k}`,
    ...(required ? [] : [`argument ${k} may be left out`]),
    ...(variadic ? [`argument ${k} may be repeated`] : []),
  ])
}

function flagsOf({ short, long, required, optional, mandatory, envVar, argChoices = [] }: Option): string[] {
  const forms = [
    ...(required || optional ? ['with a value'] : []),
    ...(required ? [] : ['without a value']),
    ...(mandatory ? [] : ['may be left out']),
    ...(envVar === undefined ? [] : [`or ${envVar}`]),
    ...argChoices,
  ]
  return [short, long].flatMap((flag) => (flag === undefined ? [] : forms.map((form) => `${flag} ${form}`)))
}

/** Those that its help promises. */
function exitCodesOf(command: Command): string[] {
  let help = ''
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp()
  const [, section = ''] = help.split('Exit codes:')
  return [...section.matchAll(/^ +(\d+) {2}/gm)].map(([, code]) => `exits with ${code}`)
}
