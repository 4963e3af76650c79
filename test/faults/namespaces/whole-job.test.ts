import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Cli, MAIN, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsNamespaces } from '../../support/needs.js'

/** Prints its pid, and ignores TERM. */
const WORK = 'trap "" TERM; echo $$; exec sleep 100 >/dev/null 2>&1'
const ESCAPES = [
  'timeout 1h sh -c "$0"',
  'su nobody -s /bin/sh -c "$0"',
  `bash -c 'set -m; sh -c "$0" & wait' "$0"`,
  'setsid --fork sh -c "$0"',
  'env -i setsid --wait sh -c "$0"',
  '(env -i timeout 1h sh -c "$0" &)',
]
const runs = (pid: string): boolean => processStat(Number(pid))?.isZombie === false

describe('a command under a lock', {
  skip: needsNamespaces() || needs('su', 'setpriv'),
  concurrency: 2,
}, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(() => cluster.stop())

  const job = (wrapper: string, script: string): string[] => [
    ...wrapper.split(' '),
    '--',
    'sh',
    '-c',
    script,
    WORK,
  ]

  const ENDINGS: [wrapper: string, how: string, end: (cli: Cli) => unknown][] = [
    ['lock lost', 'loses its lock', () => runCli(['force-release', 'lost'])],
    ['elect stopped me --leave-running --kill-after 1s', 'gets SIGTERM', (cli) => cli.signal('SIGTERM')],
    ['once hangup --kill-after 1s', 'gets SIGHUP', (cli) => cli.signal('SIGHUP')],
    ['group join killed', 'is killed', (cli) => cli.signal('SIGKILL')],
  ]
  for (const [wrapper, how, end] of ENDINGS)
    it(`is stopped in all its groups and sessions when "${wrapper}" ${how}`, async () => {
      await using cli = new Cli(job(wrapper, `${ESCAPES.join(' & ')} & wait`))
      await cli.line(/^\d+$/, ESCAPES.length - 1)
      const pids = cli.lines.map(({ text }) => text)
      await end(cli)
      const { code } = await cli.ended()
      if (code === null)
        await eventually('the supervisor ends them', 30_000, () => !pids.some(runs) || undefined)
      assert.deepEqual(pids.filter(runs), [])
    })

  it('is stopped as a whole if its script traps SIGHUP and exits with a code of its own', async () => {
    await using cli = new Cli(job('lock trapped --kill-after 1s', `trap 'exit 1' HUP; ${ESCAPES[0]} & wait`))
    const { text: pid } = await cli.line(/^\d+$/)
    cli.signal('SIGHUP')
    assert.deepEqual([(await cli.ended()).code, runs(pid)], [1, false])
  })

  it('is not reported as stopped if a process of another user goes on', async (t) => {
    const args = job('lock foreign', 'setpriv --reuid 65534 setsid --wait sh -c "$0"; true')
    await using cli = new Program('setpriv', [
      '--bounding-set=-kill',
      '--inh-caps=-kill',
      process.execPath,
      MAIN,
      ...args,
    ])
    const { text: pid } = await cli.line(/^\d+$/)
    t.after(() => process.kill(Number(pid), 'SIGKILL'))
    await runCli(['force-release', 'foreign'])
    const { code, stderr } = await cli.ended()
    assert.equal(code, 74)
    assert.match(stderr, new RegExp(`could not stop sleep \\(pid ${pid}\\)`))
    assert.doesNotMatch(stderr, /was stopped/)
  })

  it('after a failure, may finish brief work in the background, and longer work is ended by name', async () => {
    const { code, stdout, stderr } = await runCli(
      job('lock brief', 'sleep 100 & echo $!; (sleep 0.1; echo flushed) & exit 3'),
    )
    const [pid, line] = stdout.split('\n')
    assert.deepEqual([code, line, runs(pid!)], [3, 'flushed', false])
    assert.match(stderr, new RegExp(`ended .*sleep \\(pid ${pid}\\).*--leave-running`))
  })

  for (const [wrapper, script] of [
    ['lock daemon', 'setsid --fork sh -c "$0"'],
    ['lock service --leave-running', 'sh -c "$0" &'],
  ])
    it(`leaves a service running after "${wrapper} -- ${script}"`, async () => {
      const { code, stdout, stderr } = await runCli(job(wrapper!, script!))
      assert.deepEqual([code, stderr, runs(stdout)], [0, '', true])
      process.kill(Number(stdout), 'SIGKILL')
    })

  it('does not run again with --strict after it was interrupted', async () => {
    const args = job('once charge --strict', 'echo charging; exec sleep 100')
    await using first = new Cli(args)
    await first.line(/charging/)
    first.signal('SIGTERM')
    assert.equal((await first.ended()).code, 143)
    const { code, stdout } = await runCli(args)
    assert.deepEqual([code, stdout], [73, ''])
  })

  it('has an exit code of its own if it is not executable', async () => {
    assert.equal((await runCli(['lock', 'plain', '--', '/etc/passwd'])).code, 126)
  })

  it('gets a hint if it is a quoted command line', async () => {
    const { code, stderr } = await runCli(['lock', 'quoted', 'cd x && ./job'])
    assert.equal(code, 127)
    assert.match(stderr, /-- sh -c/)
  })
})
