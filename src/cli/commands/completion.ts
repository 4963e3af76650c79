import { Argument, type Command } from 'commander'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper completion bash >/etc/bash_completion.d/lockkeeper
  lockkeeper completion zsh >~/.zfunc/_lockkeeper
  lockkeeper completion fish >~/.config/fish/completions/lockkeeper.fish

${exitCodes({ 0: 'printed' })}`

/**
 * The completion scripts. They pass on the typed words without evaluating them, and skip the completion
 * library's directives, which start with a colon.
 */
const SCRIPTS = {
  bash: `_lockkeeper() {
  local word
  COMPREPLY=()
  while IFS=$'\\t' read -r word _; do
    [[ $word == :* ]] || COMPREPLY+=("$word")
  done < <(lockkeeper complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _lockkeeper lockkeeper`,
  zsh: `#compdef lockkeeper
_lockkeeper() {
  local line
  local -a found
  for line in "\${(@f)$(lockkeeper complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
    [[ -z $line || $line == :* ]] || found+=("\${line%%$'\\t'*}:\${line#*$'\\t'}")
  done
  (( $#found )) && _describe 'lockkeeper' found || _files
}
# As a file in fpath, this script is the function, and is being asked already.
if [[ $funcstack[1] == _lockkeeper ]]; then _lockkeeper; else compdef _lockkeeper lockkeeper; fi`,
  fish: `complete -c lockkeeper -a '(lockkeeper complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null | string match -v ":*")'`,
} as const

export function addCompletion(program: Command): void {
  program
    .command('completion')
    .summary('print a script that completes commands in a shell')
    .description('Prints a script that completes commands and options in a shell.')
    .addArgument(new Argument('<shell>', 'the shell').choices(Object.keys(SCRIPTS)))
    .addHelpText('after', HELP)
    .action((shell: keyof typeof SCRIPTS) => print(SCRIPTS[shell]))
}

/**
 * Implements `lockkeeper complete -- WORDS`, which the scripts call: prints the completions of the last word.
 */
export async function complete(program: Command, [, ...words]: readonly string[]): Promise<void> {
  const { default: completionOf } = await import('@bomb.sh/tab/commander')
  // Remove our `completion` command, because the library adds its own.
  const commands = program.commands as Command[]
  commands.splice(
    commands.findIndex((command) => command.name() === 'completion'),
    1,
  )
  completionOf(program, { completionCommandName: 'completion' }).parse(words)
}
