import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needsCommit, PREVIOUS, ReleasedBuild } from '../../support/harness/released-build.js'
import { needsLinux } from '../../support/needs.js'

const runs = (pid: number): boolean => processStat(pid)?.isZombie === false

it('a sidecar of the previous release starts and guards its command after an upgrade of its files', {
  skip: needsCommit(PREVIOUS.commit) || needsLinux('/proc'),
}, async () => {
  await using old = await ReleasedBuild.of(PREVIOUS.commit)
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const args = ['elect', 'a', 'me', '--forever', '--connect', cluster.addresses]
  const job = ['sh', '-c', 'echo "works $$"; exec sleep 100']
  await using sidecar = new Program(process.execPath, [old.main, ...args, '--', ...job])
  const pidInTerm = (term: number) =>
    eventually(`the command runs in term ${term}`, 30_000, () => {
      const pids = sidecar.lines.flatMap(({ text }) => /^works (\d+)/.exec(text)?.[1] ?? [])
      return pids.map(Number)[term - 1]
    })
  const first = await pidInTerm(1)

  const programs = join(old.directory, 'dist/programs')
  rmSync(programs, { recursive: true })
  cpSync(new URL('.', import.meta.resolve('#supervisor')), programs, { recursive: true })
  process.kill(first)
  const second = await pidInTerm(2)
  assert.ok(runs(second))
  sidecar.signal('SIGKILL')
  await eventually('the supervisor ends the command', 30_000, () => !runs(second) || undefined)
})
