import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { MAIN, runCli } from '../cluster/cli.js'
import { needs } from '../needs.js'
import { LOCKKEEPER, Terminal } from './terminal.js'

it('completes commands and options in a shell', async () => {
  const completed = async (...words: string[]): Promise<string[]> => {
    const { stdout } = await runCli(['complete', '--', ...words])
    return stdout.split('\n').flatMap((line) => (line.includes('\t') ? [line.split('\t')[0]!] : []))
  }
  assert.deepEqual(await completed('lo'), ['lock', 'locks'])
  assert.deepEqual(await completed('members', 'a'), ['add'])
  assert.deepEqual(await completed('lock', '--sh'), ['--shared'])

  const { stdout: script } = await runCli(['completion', 'bash'])
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-completion-'))
  const typed = `
    lockkeeper() { '${process.execPath}' '${MAIN}' "$@"; }
    COMP_WORDS=(lockkeeper show '$(touch ran)' '>' file --c) COMP_CWORD=5
    _lockkeeper
    echo "\${COMPREPLY[@]}"`
  const { stdout } = spawnSync('bash', ['-c', script + typed], { cwd: directory, encoding: 'utf8' })
  assert.equal(stdout, '--connect\n')
  assert.deepEqual(readdirSync(directory), [], 'nothing of what was typed is evaluated')
  rmSync(directory, { recursive: true })
})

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
