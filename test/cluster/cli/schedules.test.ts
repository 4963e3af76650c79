import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 20_000
/** It is due in no test. */
const LEAP_DAY = { cron: '0 3 29 2 *', onError: () => undefined }

describe('"lockkeeper schedules"', { timeout: 120_000 }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start()
  })
  after(() => cluster.stop())

  const lockkeeper = (...args: string[]) => runCli(['--connect', cluster.addresses, ...args])
  const until = (name: string, isSo: (schedule: { hostCount: number; runs: object[] }) => boolean) =>
    eventually(`"${name}" is as expected`, SOON_MS, async () => {
      const { code, stdout } = await lockkeeper('schedules', name, '--json')
      return code === 0 && isSo(JSON.parse(stdout)) ? JSON.parse(stdout) : undefined
    })

  it('starts a run, and says what became of it, with trouble first, also after the leader has died', async () => {
    await using keeper = await connect(cluster.addresses, { label: 'anna' })
    keeper.schedule('a-report', LEAP_DAY, () => undefined)
    keeper.schedule('payout', LEAP_DAY, () => Promise.reject(new Error('the bank\u001b is closed')))
    for (const name of ['a-report', 'payout']) {
      await until(name, ({ hostCount }) => hostCount === 1)
      const reply = JSON.parse((await lockkeeper('schedules', 'run', name, '--json')).stdout)
      const { runs } = await until(name, ({ runs, hostCount }) => runs.length === 1 && hostCount === 1)
      assert.deepEqual(reply, { name, dueMs: runs[0].dueMs })
    }
    const leader = await cluster.leader()
    await leader.kill()
    const { runs, failed } = await until('payout', () => true)
    assert.deepEqual([failed, runs[0].outcome, runs[0].host, runs[0].manual], [true, 'failed', 'anna', true])
    const rows = (await lockkeeper('schedules')).stdout.split('\n')
    assert.match(rows[1]!, /^payout +failed +failed +.+ ago +anna +\d.*s +in \d+d \d+h +anna$/)
    assert.match(rows[2]!, /^a-report +ok +succeeded /)
    for (const command of ['schedules', 'show', 'why'])
      assert.match(
        (await lockkeeper(command, 'payout')).stdout,
        /Its last run has failed: .*the bank\S* is closed/,
      )
    assert.equal(JSON.parse((await lockkeeper('show', 'payout', '--json')).stdout).schedule.failed, true)
    await leader.start()
  })

  it('repeats a failed time with the command that it shows, and refuses a time that the schedule never had', async () => {
    await using keeper = await connect(cluster.addresses)
    const dues: string[] = []
    keeper.schedule('invoices', LEAP_DAY, ({ due }) => {
      if (dues.push(due!.toISOString()) < 3) throw new Error('\u009b2J \u202e')
    })
    const runs = async (count: number, ...args: string[]) => {
      await until('invoices', ({ runs, hostCount }) => runs.length === count - 1 && hostCount === 1)
      const { code, stderr } = await lockkeeper(...args)
      assert.equal(code, 0, stderr)
      await until('invoices', ({ runs, hostCount }) => runs.length === count && hostCount === 1)
    }
    await runs(1, 'schedules', 'run', 'invoices')
    assert.match((await lockkeeper('schedules', '--json')).stdout, /\\u009b2J \\u202e/)
    await runs(2, 'schedules', 'run', 'invoices')
    const [, shown] = /\(lockkeeper (schedules run 'invoices' --due \S+)\)/.exec(
      (await lockkeeper('schedules', 'invoices')).stdout,
    )!
    await runs(3, ...shown!.replaceAll("'", '').split(' '))
    await runs(4, 'schedules', 'run', 'invoices', '--due', '2024-02-29 04:00+01:00')
    assert.deepEqual(dues, [dues[0], dues[0], dues[0], '2024-02-29T03:00:00.000Z'])
    for (const [due, code] of [
      ['2024-02-29T04:00:00Z', 73],
      ['2096-02-29T03:00:00Z', 73],
      ['2024-02-29T03:00:00', 64],
      ['2023-02-29T03:00:00Z', 64],
    ] as const)
      assert.equal((await lockkeeper('schedules', 'run', 'invoices', '--due', due)).code, code, due)
  })

  it('refuses a run without a host or during a pause, and forgets a schedule', async () => {
    await using keeper = await connect(cluster.addresses)
    const schedule = keeper.schedule('retired', LEAP_DAY, () => assert.fail('it has run'))
    await until('retired', ({ hostCount }) => hostCount === 1)
    assert.match((await lockkeeper('schedules', 'forget', 'retired')).stderr, /1 host.*may run again/)
    await lockkeeper('suspend', 'retired', '--note', 'until the audit')
    const { stdout: shown } = await lockkeeper('schedules', 'retired')
    assert.match(shown, /It was paused by \S+@\S+ pid \d+: until the audit\./)
    assert.doesNotMatch(shown, /Next time/)
    const paused = await lockkeeper('schedules', 'run', 'retired')
    assert.deepEqual([paused.code, /is paused/.test(paused.stderr)], [73, true])
    await keeper.resume('retired')
    await schedule.stop()
    await until('retired', ({ hostCount }) => hostCount === 0)
    assert.match((await lockkeeper('schedules')).stdout, /^retired +no host .* none$/m)
    const alone = await lockkeeper('schedules', 'run', 'retired')
    assert.deepEqual([alone.code, /no host waits/.test(alone.stderr)], [73, true])
    const { stdout, stderr } = await lockkeeper('schedules', '--json', 'forget', 'retired')
    assert.deepEqual([JSON.parse(stdout), stderr], [{ name: 'retired', hostCount: 0 }, ''])
    for (const args of [[], ['run'], ['forget']]) {
      const { code, stderr } = await lockkeeper('schedules', ...args, 'retired')
      assert.deepEqual([code, /there is no schedule/.test(stderr)], [73, true])
    }
  })
})
