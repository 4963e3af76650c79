import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { MAIN, runCli } from '../../support/harness/cli.js'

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
