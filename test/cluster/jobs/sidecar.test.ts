import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { needsLinux } from '../../support/needs.js'
import { ask, SidecarProcess, SOON_MS } from './sidecar-process.js'

const runs = (pid: string): boolean => processStat(Number(pid))?.isZombie === false

describe('a sidecar', { skip: needsLinux('/proc'), concurrency: 2 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses)
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(async () => {
    await keeper.close({ waitFor: 'work' })
    await cluster.stop()
  })
  const queued = (name: string) =>
    eventually('it stands', SOON_MS, async () => (await keeper.get(name)).waiters[0])

  it('resigns on request, and has stopped its command and run its hook before the next one leads', async () => {
    const log = join(cluster.directory, 'hooks')
    const note = (text: string) => `echo "$LOCKKEEPER_VALUE ${text}" >>${log}`
    const args = [
      ...['--forever', '--resign-on-request', '--on-elected', note('up')],
      ...['--on-lost', `sleep 0.3; ${note('$LOCKKEEPER_REASON')}`],
      ...['--', 'sh', '-c', `trap 'echo ended >>${log}; exit' TERM; echo works; sleep 100 & wait`],
    ]
    const value = '$(old); "a"'
    await using old = await SidecarProcess.start(['rolling', value, ...args])
    await old.line(/works/)
    await using next = await SidecarProcess.start(['rolling', 'new', '--priority', '1', ...args])
    assert.equal((await queued('rolling')).priority, 1)
    assert.deepEqual(await next.answers(503, value), {
      name: 'rolling',
      isLeader: false,
      token: null,
      leader: value,
    })
    await keeper.requestRelease('rolling')
    await next.line(/works/)
    assert.equal((await next.answers(200, 'new')).token, (await keeper.get('rolling')).holders[0]!.token)
    await queued('rolling')
    old.signal('SIGTERM')
    assert.equal((await old.ended()).code, 0)
    const expected = [
      `${value} start`,
      `${value} up`,
      'new start',
      'ended',
      `${value} requested`,
      'new up',
      '',
    ]
    assert.deepEqual(readFileSync(log, 'utf8').split('\n'), expected)
  })

  it('has a lock delay as long as a hook may run, unless another is given', async () => {
    const hooks = ['--on-elected', 'false', '--on-lost', 'false', '--hook-timeout', '1h']
    const minutesAfter = async (name: string, ...more: string[]) => {
      assert.equal((await runCli(['elect', name, 'me', ...hooks, ...more])).code, 74)
      return Math.ceil((await keeper.get(name)).cooldownLeftMs / 600_000) * 10
    }
    const delays = await Promise.all([minutesAfter('default'), minutesAfter('given', '--lock-delay', '0s')])
    assert.deepEqual(delays, [60, 0])
  })

  it('fails before any campaign if its port is in use or its hook is missing', async () => {
    const inUse = await runCli(['elect', 'wrong', 'me', '--forever', '--http', cluster.addresses])
    const missing = await runCli(['elect', 'wrong', 'me', '--forever', '--on-lost', './no-such-hook now'])
    assert.deepEqual([inUse.code, inUse.stdout, missing.code], [70, '', 64])
    assert.match(
      inUse.stderr + missing.stderr,
      /another process uses this port.*no-such-hook" was not found/s,
    )
  })

  fullTest('refuses options that are wrong, or would have no effect', async () => {
    for (const args of [
      ['--forever', '--wait', '1s'],
      ['--http', '8008'],
      ['--check', 'tcp://localhost:80'],
      ['--check-interval', '1s'],
      ['--on-lost-at-start'],
      ['--on-lost-once'],
      ['--on-elected', 'echo "'],
      ['--on-elected', '/etc/passwd'],
      ['--on-elected', ' '],
    ])
      assert.equal((await runCli(['elect', 'wrong', 'me', ...args])).code, 64, args.join(' '))
  })

  it('kills --on-elected with its descendants at a loss, and then runs --on-lost', async () => {
    const hooks = [
      '--on-elected',
      `timeout 100 sh -c 'echo $$; exec sleep 100'; :`,
      '--on-lost',
      'echo $LOCKKEEPER_REASON',
    ]
    await using sidecar = await SidecarProcess.start(['forced', 'me', ...hooks])
    const { text: pid } = await sidecar.line(/^\d+$/)
    await sidecar.answers(503)
    await keeper.forceRelease('forced')
    const { code, stdout } = await sidecar.ended()
    assert.deepEqual([code, stdout.endsWith('\nlost\n'), runs(pid)], [74, true, false])
  })

  fullTest('resigns if --on-elected hangs, and leaves the lock delay if --on-lost fails', async () => {
    const hooks = [
      '--on-elected',
      'sleep 100',
      '--on-lost',
      'false',
      '--hook-timeout',
      '1s',
      '--lock-delay',
      '1h',
    ]
    const { code, stderr } = await runCli(['elect', 'hangs', 'me', ...hooks])
    assert.deepEqual(
      [code, (await keeper.get('hangs')).holders, await keeper.tryLock('hangs')],
      [74, [], null],
    )
    assert.match(
      stderr,
      /--on-elected has failed: it did not end within.*--on-lost has failed: its exit code is 1/s,
    )
  })

  fullTest('restarts a failing command with growing pauses, and lets another candidate lead', async () => {
    await using failing = await SidecarProcess.start([
      'fails',
      'a',
      '--forever',
      '--priority',
      '9',
      '--',
      'false',
    ])
    await eventually(
      'it pauses',
      SOON_MS,
      () => /again in 1.0s.*again in 2.0s/s.exec(failing.stderr) ?? undefined,
    )
    await using other = await SidecarProcess.start(['fails', 'b', '--forever'])
    await other.answers(200)
    await failing.answers(503, 'b')
  })

  fullTest('resigns if its check hangs, and stops its command', async () => {
    const file = join(cluster.directory, 'delay')
    writeFileSync(file, '0')
    const check = ['--check', `sleep $(cat ${file})`, '--check-timeout', '1s', '--check-interval', '100ms']
    await using sidecar = await SidecarProcess.start([
      'slow',
      'me',
      ...check,
      '--',
      'sh',
      '-c',
      'echo $$; exec sleep 100',
    ])
    const { text: pid } = await sidecar.line(/^\d+$/)
    writeFileSync(file, '100')
    assert.deepEqual([(await sidecar.ended()).code, runs(pid)], [74, false])
  })

  fullTest('gives up after --wait if it is never healthy', async () => {
    const { code, stdout } = await runCli(['elect', 'sick', 'me', '--check', 'false', '--wait', '0'])
    assert.deepEqual([code, stdout], [75, ''])
  })

  fullTest('stands again after its maximum hold', async () => {
    await using sidecar = await SidecarProcess.start([
      'limited',
      'me',
      '--forever',
      '--max-hold',
      '1s',
      '--',
      'sh',
      '-c',
      'echo works; sleep 100',
    ])
    await sidecar.line(/works/, 1)
    assert.match(sidecar.stderr, /maximum hold/)
  })

  fullTest('says why it cannot campaign, serves its port, and stops in an outage', async () => {
    const [nowhere] = await freeAddresses(1)
    await using sidecar = await SidecarProcess.start(['down', 'me', '--forever', '--connect', nowhere!])
    await eventually('it says why', SOON_MS, () => /keeps failing/.exec(sidecar.stderr) ?? undefined)
    const statusOf = async (path: string) => (await ask(`http://${sidecar.address}${path}`, SOON_MS))?.status
    assert.deepEqual(await Promise.all(['/healthz', '/leader', '/'].map(statusOf)), [200, 503, 404])
    sidecar.signal('SIGTERM')
    assert.equal((await sidecar.ended()).code, 0)
  })
})
