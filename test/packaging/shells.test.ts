// runner: full-only

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { runCli } from '../support/harness/cli.js'
import { needs } from '../support/needs.js'
import { LOCKKEEPER, Terminal } from '../unit/cli/terminal.js'

it('completes in fish', { skip: needs('fish') }, async () => {
  const { stdout: script } = await runCli(['completion', 'fish'])
  const typed = `
    function lockkeeper; ${LOCKKEEPER} $argv; end
    complete --do-complete 'lockkeeper members '
    complete --do-complete 'lockkeeper lock --sh'`
  const { stdout } = spawnSync('fish', ['--no-config', '-c', script + typed], { encoding: 'utf8' })
  assert.match(stdout, /^promote\t/m)
  assert.match(stdout, /^--shared\t/m)
})

it('completes in zsh, at the first Tab', { skip: needs('zsh', 'script') }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-completion-'))
  t.after(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, '_lockkeeper'), (await runCli(['completion', 'zsh'])).stdout)
  writeFileSync(
    join(directory, '.zshrc'),
    `lockkeeper() { ${LOCKKEEPER} "$@" }; fpath+=${directory}; autoload compinit; compinit -u -D; PS1='ready> '`,
  )
  using terminal = new Terminal(`ZDOTDIR=${directory} exec zsh -d`)
  await terminal.shows(/ready> /)
  terminal.type('lockkeeper members pro\t --help\n')
  await terminal.shows(/Usage: lockkeeper members promote/)
})
