import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { it } from 'node:test'
import { JobProcesses, newMark } from '../../../src/cli/jobs/job-processes.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'

it('finds a job in other groups with the means of macOS, also after their parent has ended', {
  skip: needs('/bin/ps'),
}, async (t) => {
  const shell = spawn('bash', ['-c', 'set -m; sleep 60 & wait'], { detached: true, stdio: 'ignore' })
  const job = new JobProcesses({ mark: newMark(), startedAt: 0 }, 'darwin')
  const find = () => job.list({ pid: shell.pid! }).find(({ label }) => label.includes('sleep'))?.pid
  const pid = await eventually('it sleeps', 30_000, find)
  t.after(() => process.kill(pid))
  shell.kill('SIGKILL')
  await once(shell, 'exit')
  assert.equal(find(), pid)
})
