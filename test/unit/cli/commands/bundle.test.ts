import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { it } from 'node:test'
import type { Command } from 'commander'
import { createProgram } from '../../../../src/cli/program.js'
import { MAIN } from '../../../support/harness/cli.js'
import { commandsSuite } from './commands-suite.js'
import { TABLE } from './table.js'

/** Lists each command that does something by itself, and again with `--json` if it has that option. */
function usesOf(parent: Command, prefix = ''): string[] {
  return parent.commands.flatMap((command) => {
    const path = prefix + command.name()
    const hasJson = command.options.some(({ long }) => long === '--json')
    const own = hasJson ? [path, `${path} --json`] : command.commands.length === 0 ? [path] : []
    return [...own, ...usesOf(command, `${path} `)]
  })
}

it('has a row in table.ts for each command, as text and as JSON', (t) => {
  const uses = usesOf(createProgram([]))
  const covered = TABLE.flatMap(({ run, json }) => {
    const path = uses.findLast((use) => `${run} `.startsWith(`${use} `))
    return json === undefined ? [path] : [path, `${path} --json`]
  })
  assert.deepEqual(
    uses.filter((use) => !covered.includes(use)),
    [],
  )
  for (const { run, isSlow } of TABLE)
    if (isSlow) t.diagnostic(`left to integrations, because ${isSlow}: ${run}`)
})

commandsSuite(
  MAIN,
  TABLE.filter(({ isSlow }) => isSlow === undefined),
)

it('refuses an older Node.js, and names the one that it needs', () => {
  const older = 'data:text/javascript,Object.defineProperty(process.versions,"node",{value:"24.14.1"})'
  const { status, stderr } = spawnSync(process.execPath, ['--import', older, MAIN, '--version'])
  assert.equal(String(stderr), 'lockkeeper: Node.js 24.14.1 is too old; install 26 or later\n')
  assert.equal(status, 78)
})
