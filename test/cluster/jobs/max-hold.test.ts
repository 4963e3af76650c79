import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needsLinux } from '../../support/needs.js'

const HANGS = 'trap "" TERM; echo $$; exec sleep 100'
/** It stands for a cluster that already has its million cooldowns. */
const REFUSES_COOLDOWNS = `
import { ClientSession } from '${import.meta.resolve('../../../src/client/session/session.js')}'
const { release } = ClientSession.prototype
ClientSession.prototype.release = function (held, effects, ...rest) {
  return effects?.cooldownMs ? Promise.reject(new Error('LIMIT')) : release.call(this, held, effects, ...rest)
}`
const runs = (pid: string): boolean => processStat(Number(pid))?.isZombie === false
const job = (wrapper: string, script: string, ...more: string[]): string[] => [
  ...wrapper.split(' '),
  ...more,
  ...['--', 'sh', '-c', script],
]

describe('a job with a maximum hold or a hook', { skip: needsLinux('/proc'), concurrency: 2 }, () => {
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

  async function assertInCooldown(name: string): Promise<void> {
    const { holders } = await keeper.get(name)
    assert.deepEqual([holders, await keeper.tryLock(name)], [[], null])
  }

  it('has ended with its hook before the name is granted again', async () => {
    const hook = `sleep 2; echo "$LOCKKEEPER_NAME is $LOCKKEEPER_REASON" >${cluster.directory}/hook`
    await using cli = new Cli(job('lock hung --max-hold 2s', HANGS, '--on-lost', hook))
    const { text: pid } = await cli.line(/^\d+$/)
    await using _ = await keeper.lock('hung')
    assert.equal(runs(pid), false)
    assert.equal(readFileSync(`${cluster.directory}/hook`, 'utf8'), 'hung is overdue\n')
    const { code, stderr } = await cli.ended()
    assert.equal(code, 74)
    assert.match(stderr, /held for longer than its maximum hold of 2.0s; the command was stopped/)
  })

  for (const [name, wrapper, test] of [
    ['a', 'lock a --lock-delay 1h', it],
    ['b', 'lock c --or b --count 2 --lock-delay 1h', fullTest],
    ['d', 'elect d me --lock-delay 1h', fullTest],
    ['e', 'once e --no-strict --ttl 1h', fullTest],
  ] as const)
    test(`leaves its lock delay as a cooldown: ${wrapper}`, async () => {
      assert.equal((await runCli(job(`${wrapper} --max-hold 500ms`, 'sleep 100'))).code, 74)
      await assertInCooldown(name)
    })

  it('leaves the key of once to expire if the cooldown is refused', async () => {
    await using cli = new Program(process.execPath, [
      ...[
        '--import',
        `data:text/javascript,${encodeURIComponent(REFUSES_COOLDOWNS)}`,
        'dist/src/cli/start/any-command.js',
      ],
      ...job('once refused --no-strict --ttl 1h --max-hold 500ms', 'sleep 100'),
    ])
    const { code, stderr } = await cli.ended()
    assert.deepEqual([code, (await keeper.get('refused')).holders.length], [74, 1], stderr)
    assert.match(stderr, /no node confirmed the release/)
  })

  it('leaves strict work unknown', async () => {
    const args = job('once charge --max-hold 500ms', 'sleep 100')
    assert.deepEqual([(await runCli(args)).code, (await runCli(args)).code], [74, 73])
  })

  it('keeps its permit while it reports progress', async () => {
    const script =
      'for k in $(seq 20); do kill -s URG $LOCKKEEPER_PID; sleep 0.2; done; echo worked; sleep 100'
    const { code, stdout } = await runCli(job('lock batch --of 2 --max-hold 3s', script))
    assert.deepEqual([code, stdout, (await keeper.get('batch')).holders], [74, 'worked\n', []])
  })

  it('is ended at the limit while its wrapper is frozen', async () => {
    await using cli = new Cli(job('lock frozen --max-hold 3s --ttl 1h', 'echo $$; exec sleep 100'))
    const { text: pid } = await cli.line(/^\d+$/)
    cli.signal('SIGSTOP')
    await eventually('it ends', 30_000, () => !runs(pid) || undefined)
  })

  fullTest('ends a leadership without a command', async () => {
    assert.equal((await runCli('elect idle me --max-hold 200ms --lock-delay 1h'.split(' '))).code, 74)
    await assertInCooldown('idle')
  })

  fullTest('runs its hook after a loss, but not after a refusal or its own end', async () => {
    const hooked = (wrapper: string, script: string) =>
      job(wrapper, script, '--on-lost', 'echo "hook $LOCKKEEPER_REASON"')
    await using cli = new Cli(hooked('lock forced', 'echo works; sleep 100'))
    await cli.line(/works/)
    const others = [
      await runCli(hooked('lock forced --wait 0', ':')),
      await runCli(hooked('lock own', 'exit 74')),
    ]
    await keeper.forceRelease('forced')
    assert.deepEqual(
      [...others, await cli.ended()].map(({ code, stdout }) => [code, stdout]),
      [
        [75, ''],
        [74, ''],
        [74, 'works\nhook lost\n'],
      ],
    )
  })
})
