import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { type CliError, EXIT } from '../../src/cli/exit-codes.js'
import { endProcesses } from '../../src/cli/running/end-processes.js'
import { processesOfJob } from '../../src/cli/running/job-processes.js'
import { startProcessGroup } from '../../src/cli/running/process-group.js'
import { systemClock } from '../../src/platform/clock.js'
import { eventually } from '../cluster/harness/eventually.js'
import { needs } from '../needs.js'

const module = (name: string) =>
  JSON.stringify(new URL(`../../src/cli/running/${name}.js`, import.meta.url).href)

describe('a command in a process group of its own', () => {
  it('receives the environment, and its exit code is returned', async () => {
    const group = await startProcessGroup(['sh', '-c', 'exit "$LOCKKEEPER_TOKEN"'], {
      LOCKKEEPER_TOKEN: '42',
    })
    assert.equal(await group.exited, 42)
    assert.deepEqual(group.job.running(), [])
  })

  it('is signalled together with the processes that it started', async () => {
    const group = await startProcessGroup(['sh', '-c', 'sleep 60 & sleep 61'], {})
    group.members.signal('SIGKILL')
    assert.equal(await group.exited, 137)
    await gone(group.identity.group)
  })

  it('is found in other groups with the means of macOS, also after their parent has ended', {
    skip: needs('/bin/ps'),
  }, async () => {
    const group = await startProcessGroup(['bash', '-c', `set -m; (trap '' TERM; exec sleep 60) & wait`], {})
    const job = processesOfJob({ ...group.identity, startedAt: 0 }, 'darwin')
    const pid = await eventually(
      'it sleeps',
      30_000,
      () => /sleep \(pid (\d+)/.exec(job.running().join())?.[1],
    )
    assert.deepEqual(await endProcesses(job, 50, systemClock), [])
    assert.doesNotMatch(group.job.running().join(), new RegExp(`pid ${pid}`))
  })

  it('has one exit code if it does not exist, and another if it is not executable', async () => {
    const failure = (file: string) =>
      // The search would also fail with "not executable" at a directory of PATH that this user may not read.
      startProcessGroup([file], { PATH: '/usr/bin' }).then(
        () => 0,
        (error: CliError) => error.exitCode,
      )
    assert.equal(await failure('no-such-command-here'), EXIT.notFound)
    assert.equal(await failure('/etc/passwd'), EXIT.notExecutable)
  })
})

describe('the watchdog', () => {
  it('ends the whole group when lockkeeper is killed with -9, even if the group ignores TERM', async () => {
    const { master, groupId } = await startMaster(`trap "" TERM; sleep 60 & sleep 61; sleep 62`)
    master.kill('SIGKILL')
    await gone(groupId)
  })

  it('ends the group when it is triggered, while lockkeeper does nothing', async () => {
    const { master, groupId } = await startMaster('trap "" TERM; sleep 60', 'watchdog.trigger()')
    await gone(groupId)
    master.kill('SIGKILL')
  })

  it('does not touch the group after it was dismissed', async () => {
    const looks = 'setTimeout(() => process.exit(group.job.running().length > 0 ? 42 : 1), 300)'
    const { master, groupId } = await startMaster(
      'exec sleep 60',
      `watchdog.dismiss(); watchdog.trigger(); ${looks}`,
    )
    assert.deepEqual(await once(master, 'exit'), [42, null])
    process.kill(-groupId, 'SIGKILL')
  })
})

/** A process that runs `script` under a watchdog with 100 ms of grace, and then `then`. */
async function startMaster(script: string, then = '') {
  const program = `
    const { startWatchdog } = await import(${module('watchdog')})
    const { startProcessGroup } = await import(${module('process-group')})
    const watchdog = startWatchdog(100)
    const group = await startProcessGroup(['sh', '-c', ${JSON.stringify(script)}], {})
    watchdog.watch(group.identity)
    console.log(group.identity.group)
    ${then}`
  const master = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [line] = await once(master.stdout, 'data')
  return { master, groupId: Number(line) }
}

/** Resolves when no process of the group is left. If some stay, the test runs into its time limit. */
async function gone(groupId: number): Promise<void> {
  for (;;) {
    try {
      process.kill(-groupId, 0)
    } catch {
      return
    }
    await pause(10)
  }
}
