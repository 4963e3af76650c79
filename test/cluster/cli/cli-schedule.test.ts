import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 30_000
const SH = ['--', 'sh', '-c'] as const

describe('lockkeeper schedule', { timeout: 120_000 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper

  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses)
  })
  after(async () => {
    await keeper?.close()
    await cluster?.stop()
  })

  const run = (...args: string[]) => runCli(['--connect', cluster.addresses, 'schedule', ...args])
  const start = (...args: string[]) => new Cli(['--connect', cluster.addresses, 'schedule', ...args])

  /** Resolves with the runs that have ended, the newest first, once there are this many. */
  function runsOf(name: string, count = 1) {
    return eventually(`${name} has ${count} runs`, SOON_MS, async () => {
      const { stdout } = await runCli(['--connect', cluster.addresses, 'schedules', name, '--json'])
      const runs = stdout === '' ? [] : JSON.parse(stdout).runs
      return runs.length >= count ? runs : undefined
    })
  }

  it('with only --at-least runs on one host, records the exit code, and lets the others skip', async () => {
    const args = ['dump', '--at-least', '1h']
    const first = await run(...args, '--label', 'db1', ...SH, 'echo $LOCKKEEPER_TOKEN; exit 3')
    assert.deepEqual([first.code, first.stderr], [3, ''])
    const [quiet, loud] = await Promise.all([
      run(...args, '--quiet', '--', 'echo'),
      run(...args, '--', 'echo'),
    ])
    assert.deepEqual(quiet, { code: EXIT.tempFail, stdout: '', stderr: '' })
    assert.deepEqual([loud.code, loud.stdout], [EXIT.tempFail, ''])
    assert.match(loud.stderr, /"dump" was not granted at once/)
    const runs = await runsOf('dump')
    assert.deepEqual(
      runs.map(({ outcome, exitCode, host, token }) => [outcome, exitCode, host, `${token}\n`]),
      [['failed', 3, 'db1', first.stdout]],
    )
  })

  it('takes an empty --time-zone, as from an unset variable', async () => {
    await using host = start('no-zone', '--cron', '* * * * * *', '--time-zone', '', ...SH, 'echo ran')
    await host.line(/^ran$/)
    host.signal('SIGTERM')
    assert.equal((await host.ended()).code, 0)
  })

  it('with --cron keeps running on two hosts, runs each time once, and exits with 0 at SIGTERM', async () => {
    const args = [
      'tick',
      '--cron',
      '* * * * * *',
      '--time-zone',
      'Asia/Tokyo',
      ...SH,
      'echo $LOCKKEEPER_TOKEN',
    ]
    await using first = start(...args)
    await using second = start(...args)
    await Promise.all([first.line(/^\d+$/, 1), second.line(/^\d+$/, 1)])
    await keeper.suspend('tick')
    await eventually(
      'the last run ends',
      SOON_MS,
      async () => (await keeper.get('tick')).holderCount === 0 || undefined,
    )
    for (const host of [first, second]) host.signal('SIGTERM')
    assert.deepEqual([(await first.ended()).code, (await second.ended()).code], [0, 0])
    const printed = [...first.lines, ...second.lines].map(({ text }) => text)
    const runs = (await runsOf('tick')).filter(({ token }) => Number(token) > 0)
    for (const { token, outcome, exitCode, host } of runs) {
      assert.deepEqual([printed.includes(String(token)), outcome, exitCode], [true, 'succeeded', 0])
      assert.match(host, / pid \d+$/)
    }
    assert.ok(runs.length >= 2)
    assert.equal(new Set(runs.map(({ dueMs }) => dueMs)).size, runs.length)
  })

  it('forwards a signal to the run, and records that as interrupted', async () => {
    await using host = start('long', '--every', '1h', ...SH, 'echo begun; exec sleep 60')
    await host.line(/^begun$/)
    host.signal('SIGTERM')
    assert.equal((await host.ended()).code, 143)
    assert.equal((await runsOf('long'))[0].outcome, 'interrupted')
  })

  it('reports the runs that are skipped while its command hangs, and with --finish lets it end', async () => {
    const hang = [
      '--ttl',
      '3s',
      '--finish',
      '1m',
      ...SH,
      'echo $$ $(printenv LOCKKEEPER_DUE || echo unset); sleep 60',
    ]
    const startHung = (...args: string[]) =>
      new Cli(['--connect', cluster.addresses, 'schedule', ...args, ...hang], { LOCKKEEPER_DUE: 'inherited' })
    await using cron = startHung('hung/cron', '--cron', '* * * * * *')
    await using every = startHung('hung/every', '--every', '1s')
    for (const [host, line] of [
      [cron, /^\d+ \d{4}-.*T.*\.000Z$/],
      [every, /^\d+ unset$/],
    ] as const) {
      const says = (text: RegExp) =>
        eventually(`it says ${text}`, SOON_MS, () => text.exec(host.stderr) ?? undefined)
      const { text } = await host.line(line)
      await says(/still runs here after .*runs are skipped.*--max-hold/)
      host.signal('SIGTERM')
      await says(/Waiting up to 1m for "hung\//)
      process.kill(-Number.parseInt(text, 10), 'SIGKILL')
      assert.equal((await host.ended()).code, 0)
    }
  })

  fullTest('goes on after a command that is missing, and after one that outlasts --max-hold', async () => {
    await using missing = start('missing', '--every', '500ms', '--', 'no-such-program')
    await using _slow = start('slow', '--every', '1s', '--max-hold', '200ms', '--', 'sleep', '60')
    for (const [name, code, text] of [
      ['missing', 127, /not found/],
      ['slow', 74, /maximum hold/],
    ] as const) {
      const { outcome, exitCode, message } = (await runsOf(name, 3)).at(-1)
      assert.deepEqual([outcome, exitCode], ['failed', code])
      assert.match(message, text)
    }
    assert.match(missing.stderr, /command not found/)
  })

  fullTest('stops a run whose lock is taken by force, and runs the next one', async () => {
    await using host = start('forced', '--every', '2s', ...SH, 'echo begun; exec sleep 60')
    await host.line(/^begun$/)
    await keeper.forceRelease('forced')
    await host.line(/^begun$/, 1)
    assert.equal((await runsOf('forced')).at(-1).outcome, 'interrupted')
  })

  fullTest('explains a suspension despite --quiet', async () => {
    await keeper.suspend('paused')
    const { code, stderr } = await run('paused', '--at-least', '1h', '--quiet', '--', 'true')
    assert.equal(code, EXIT.tempFail)
    assert.match(stderr, /suspended/)
  })

  fullTest('refuses times that are missing, invalid or contradictory', async () => {
    for (const [args, text] of [
      [[], /give --cron, --every or --at-least/],
      [['--cron', ''], /does not have five fields/],
      [['--cron', '0 2 * * *', '--time-zone', 'EST'], /America\/New_York/],
      [['--every', '1h', '--time-zone', 'UTC'], /--time-zone needs --cron/],
      [['--every', '1h', '--cron', '0 2 * * *'], /cannot be used with/],
    ] as const) {
      const { code, stderr } = await run('wrong', ...args, '--', 'true')
      assert.equal(code, EXIT.usage)
      assert.match(stderr, text)
    }
  })

  fullTest('as a service waits for a cluster that is down', async () => {
    await cluster.node(1).kill()
    await using host = start('early', '--every', '1h', '--', 'echo', 'ran')
    await eventually(
      'it reports the outage',
      SOON_MS,
      () => /no node of the cluster/.test(host.stderr) || undefined,
    )
    await cluster.node(1).start()
    await host.line(/^ran$/)
  })
})
