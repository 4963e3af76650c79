// runner: full-only

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { Cli, MAIN, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Ended } from '../../support/harness/program.js'

const SOON_MS = 10_000

describe('the command line', { timeout: 120_000 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper

  before(async () => {
    cluster = await LocalCluster.start()
    keeper = await connect(cluster.addresses)
  })
  after(async () => {
    await keeper?.close()
    await cluster?.stop()
  })

  function run(...args: string[]): Promise<Ended> {
    return runCli(['--connect', cluster.addresses, ...args])
  }

  function start(...args: string[]): Cli {
    return new Cli(['--connect', cluster.addresses, ...args])
  }

  const SH = ['--', 'sh', '-c'] as const

  it('lock --shared is granted together with other readers, and lock without it is not', async () => {
    await using reader = await keeper.lock('report', { mode: 'shared' })
    const second = await run('lock', 'report', '--shared', '--wait', '0', ...SH, 'echo read')
    assert.deepEqual([second.code, second.stdout], [0, 'read\n'], second.stderr)
    const alone = await run('lock', 'report', '--wait', '0', ...SH, 'echo wrote')
    assert.deepEqual([alone.code, alone.stdout], [EXIT.tempFail, ''])
    assert.match(alone.stderr, /"report" was not granted at once\. "report" has been held by /)
    assert.equal(reader.state, 'held')
  })

  it('lock --of gives each holder permit numbers that no other holder has', async () => {
    const semaphore = keeper.semaphore('licence', { capacity: 3 })
    await using first = await semaphore.acquire()
    const print = 'echo "$LOCKKEEPER_PERMIT_NUMBERS"'
    const second = await run('lock', 'licence', '--of', '3', '--permits', '2', ...SH, print)
    assert.deepEqual([first.permitNumbers, second.stdout], [[0], '1 2\n'], second.stderr)
    const other = await run('lock', 'licence', '--of', '4', ...SH, print)
    assert.equal(other.code, EXIT.conflict)
    assert.match(other.stderr, /in use as a semaphore of 3/)
    const unsaid = await run('lock', 'licence', '--permits', '2', ...SH, print)
    assert.deepEqual([unsaid.code, unsaid.stdout], [EXIT.usage, ''])
    for (const rest of ['--min-hold', '--lock-delay']) {
      const unheard = await run('lock', 'licence', '--of', '3', rest, '1m', ...SH, print)
      assert.deepEqual([unheard.code, unheard.stdout], [EXIT.usage, ''], 'a semaphore has no such option')
    }
  })

  it('lock --or takes whichever locks are free, and stops its command when one is lost', async () => {
    await using _ = await keeper.lock('gpu/0')
    const any = ['lock', 'gpu/0', '--or', 'gpu/1', '--or', 'gpu/2']
    await using both = start(
      ...any,
      '--count',
      '3',
      ...SH,
      'echo $LOCKKEEPER_NAMES $LOCKKEEPER_TOKENS; sleep 600',
    )
    const { text } = await both.line(/^gpu/)
    const tokenOf = async (name: string) => (await keeper.get(name)).holders[0]!.token
    assert.equal(text, `gpu/1 gpu/2 ${await tokenOf('gpu/1')} ${await tokenOf('gpu/2')}`)
    assert.equal((await run(...any, '--', 'true')).code, EXIT.tempFail)
    await keeper.forceRelease('gpu/2')
    assert.equal((await both.ended()).code, EXIT.lost)
    assert.equal((await run(...any, ...SH, 'echo $LOCKKEEPER_NAMES')).stdout, 'gpu/1\n')
    assert.match((await run(...any, '--wait', '1s', '--', 'true')).stderr, /--or never waits/)
    assert.match((await run('lock', 'gpu/0', '--count', '2', '--', 'true')).stderr, /--count needs --or/)
  })

  it('resize changes the capacity of a semaphore that is in use', async () => {
    await using _ = await keeper.semaphore('renderers', { capacity: 1 }).acquire()
    assert.equal((await run('resize', 'renderers', '2')).stdout, '"renderers" now has 2 permits.\n')
    assert.match((await run('show', 'renderers')).stdout, /^Resized to 2 permits\.$/m)
    assert.equal((await run('resize', 'renderers', '--unset')).code, EXIT.conflict)
    assert.equal((await run('resize', 'renderers')).code, EXIT.usage)
  })

  it('lock --and acquires all locks or none', async () => {
    await using other = await keeper.lock('b/2')
    const args = ['lock', 'a/1', '--and', 'b/2', '--wait', '0', ...SH, 'echo "$LOCKKEEPER_NAMES"'] as const
    assert.equal((await run(...args)).code, EXIT.tempFail)
    assert.equal((await keeper.get('a/1')).holderCount, 0)
    await other.release()
    assert.equal((await run(...args)).stdout, 'a/1\nb/2\n')
  })

  it('lock --min-hold keeps a short cron job from running on the next host as well', async () => {
    const args = ['lock', 'nightly', '--wait', '0', '--min-hold', '1h', ...SH, 'echo ran'] as const
    assert.equal((await run(...args)).stdout, 'ran\n')
    const late = await run(...args)
    assert.deepEqual([late.code, late.stdout], [EXIT.tempFail, ''])
    assert.match(late.stderr, /"nightly" is in cooldown for 59m/)
    assert.match((await run('show', 'nightly')).stdout, /Not granted: in cooldown for 59m/)
  })

  it('elect runs the command while it leads, shows its value to others, and makes the next candidate leader afterwards', async () => {
    await using first = start('elect', 'boss', 'host-a', ...SH, 'echo "led $LOCKKEEPER_TOKEN"; sleep 60')
    const { text } = await first.line(/^led \d+$/)
    await using second = start('elect', 'boss', 'host-b')
    await eventually('host-b is a candidate', SOON_MS, async () => {
      const [candidate] = await keeper.election('boss').candidates()
      return candidate?.value === 'host-b'
    })
    assert.equal((await keeper.election('boss').leader())?.value, 'host-a')
    first.signal('SIGTERM')
    assert.equal((await first.ended()).code, 143)
    const later = await second.line(/^elected leader of "boss" with token \d+$/)
    assert.ok(Number(later.text.split(' ').at(-1)) > Number(text.split(' ')[1]))
    second.signal('SIGTERM')
    assert.equal((await second.ended()).code, 0)
    assert.equal(await keeper.election('boss').leader(), undefined)
  })

  it('elect stops the command when an operator ends its leadership', async () => {
    await using leader = start('elect', 'throne', 'king', '--ttl', '3s', ...SH, 'echo reigns; sleep 60')
    await leader.line(/^reigns$/)
    const taken = await run('force-release', 'throne', '--note', 'revolution')
    assert.deepEqual([taken.code, taken.stdout], [0, 'Took "throne" from 1 holder.\n'], taken.stderr)
    const ended = await leader.ended()
    assert.equal(ended.code, EXIT.lost)
    assert.match(ended.stderr, /the lock on "throne" was lost: .*revolution; the command was stopped\./)
    assert.match((await run('show', 'throne')).stdout, /force-release .*revolution/)
  })

  it('once runs the command once, and prints its output for all callers', async () => {
    const args = ['once', 'invoice-1', ...SH, 'echo "sent by $$"; sleep 0.3'] as const
    const all = await Promise.all([run(...args), run(...args), run(...args)])
    const later = await run(...args)
    assert.deepEqual(new Set([...all, later].map(({ code }) => code)), new Set([0]))
    assert.equal(new Set([...all, later].map(({ stdout }) => stdout)).size, 1)
    const other = await run('once', 'invoice-1', ...SH, 'echo another')
    assert.deepEqual([other.code, other.stdout], [EXIT.conflict, ''])
    assert.match(other.stderr, /"invoice-1" is in use for a different command.*--fingerprint/)
  })

  it('once --no-strict returns the exit code of a command that fails, and runs it again for the next caller', async () => {
    const failed = await run(
      'once',
      'shaky',
      '--no-strict',
      '--fingerprint',
      'v1',
      ...SH,
      'echo halfway; exit 9',
    )
    assert.deepEqual([failed.code, failed.stdout], [9, 'halfway\n'])
    const again = await run('once', 'shaky', '--fingerprint', 'v1', ...SH, 'echo whole')
    assert.deepEqual([again.code, again.stdout], [0, 'whole\n'])
  })

  it('once refuses a result that could not be stored for that long, before it runs anything', async () => {
    const { code, stdout, stderr } = await run('once', 'eternal', '--keep', '40d', ...SH, 'echo ran')
    assert.deepEqual([code, stdout], [EXIT.usage, ''])
    assert.match(stderr, /--keep.* must be from 1ms to 31d/)
  })

  it('once --not-done-code repeats a command that did nothing, but not one whose caller was killed', async () => {
    const flags = ['once', 'careful', '--not-done-code', '9', '--fingerprint', 'v1', '--ttl', '3s'] as const
    assert.equal((await run(...flags, ...SH, 'exit 9')).code, 9)
    await using killed = start(...flags, ...SH, 'echo in; sleep 60')
    await killed.line(/^in$/)
    killed.signal('SIGKILL')
    const next = await run(...flags, ...SH, 'echo again')
    assert.deepEqual([next.code, next.stdout], [EXIT.conflict, ''])
    assert.match(next.stderr, /outcome is unknown/)
  })

  it('once replays output that is not text byte for byte', async () => {
    const args = ['once', 'binary', ...SH, 'printf "\\377\\000\\342\\202"'] as const
    await run(...args)
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ['dist/src/cli/main.js', args[0], '--connect', String(cluster.addresses), ...args.slice(1)],
      { encoding: 'buffer' },
    )
    assert.deepEqual([...stdout], [0xff, 0, 0xe2, 0x82])
  })

  it('results sets and shows the quota, beyond which once runs nothing', async () => {
    assert.match((await run('results', '--set-quota', '1B')).stdout, /^Stored results: \d+, using .* of 1 B/)
    const refused = await run('once', 'no-room', ...SH, 'echo ran')
    await run('results', '--set-quota', '64mb')
    assert.deepEqual([refused.code, refused.stdout], [EXIT.conflict, ''])
    assert.match(refused.stderr, /--set-quota/)
    await eventually(
      'the quota is shown',
      SOON_MS,
      async () => JSON.parse((await run('results', '--json')).stdout).quotaBytes === 64 * 2 ** 20,
    )
  })

  it('results forget lets the work of done keys run again, and says so first', async () => {
    const runs = async (key: string, text: string) =>
      (await run('once', key, '--fingerprint', 'same', ...SH, `echo ${text}`)).stdout
    await Promise.all([runs('forget/1', 'first'), runs('remember/1', 'first')])
    assert.match((await run('results')).stdout, /^USER +RESULTS +SIZE\n\(no credential\) +\d+ /m)
    const { code, stdout } = await run('results', 'forget', 'forget/')
    assert.equal(code, 0)
    assert.match(stdout, /^Found 1 done key .* can run again\.\nForgot 1 key\.\n$/)
    assert.deepEqual(await Promise.all([runs('forget/1', 'second'), runs('remember/1', 'second')]), [
      'second\n',
      'first\n',
    ])
  })

  it('once fails if the cluster has dropped the output that an emptied file should get', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'once-'))
    const command = ['once', 'dropped', ...SH, 'seq 1000']
    const { usedBytes, quotaBytes } = (await keeper.status()).results!
    await keeper.setResultQuota(usedBytes + 1_000)
    const first = await run(...command).finally(() => keeper.setResultQuota(quotaBytes))
    const piped = await run(...command)
    assert.deepEqual([first.code, piped.code, piped.stdout], [0, 0, ''])
    const program = [process.execPath, MAIN, '--connect', cluster.addresses, ...command]
    await assert.rejects(
      promisify(execFile)('sh', ['-c', '"$@" > out', 'sh', ...program], { cwd: folder.path }),
      {
        code: EXIT.conflict,
        stderr: /could not be stored, so the file on stdout does not have it/,
      },
    )
  })

  it('once does not run the command again if its output was too long to be stored', async () => {
    const args = ['once', 'long', ...SH, 'head -c 40000 /dev/zero | tr "\\0" x'] as const
    assert.equal((await run(...args)).stdout.length, 40_000)
    const later = await run(...args)
    assert.deepEqual([later.code, later.stdout], [0, ''])
    assert.match(later.stderr, /too long to be stored/)
  })

  it('group lists members in the order in which they joined, until they leave', async () => {
    await using watching = start('group', 'watch', 'workers', '--json')
    await watching.line(/"kind":"state"/)
    await using first = start('group', 'join', 'workers', '--data', 'host-a', ...SH, 'echo in; sleep 60')
    await first.line(/^in$/)
    await using second = start('group', 'join', 'workers', '--data', 'host-b')
    await second.line(/^joined "workers" with token \d+, behind 1 member$/)
    const listed = (await run('group', 'list', 'workers', '--json')).stdout.trim().split('\n')
    assert.deepEqual(
      listed.map((line) => JSON.parse(line).data),
      ['host-a', 'host-b'],
    )
    first.signal('SIGTERM')
    await watching.line(/"kind":"left".*host-a/)
    assert.match((await run('group', 'list', 'workers')).stdout, /host-b/)
  })

  it('show lists the holders, the whole queue, and how the lock was used', async () => {
    await using holder = await keeper.lock('crowd', { label: 'first' })
    await using crowd = await connect(cluster.addresses)
    const waiters = Array.from({ length: 130 }, (_, i) =>
      crowd.lock('crowd', { label: `waiter ${i}` }).catch(() => undefined),
    )
    await eventually('all wait', SOON_MS, async () => (await keeper.get('crowd')).waiterCount === 130)
    const { stdout } = await run('show', 'crowd')
    assert.match(stdout, /1 holder, 130 waiters/)
    assert.match(stdout, new RegExp(`first .*exclusive +${holder.token} `))
    assert.match(stdout, /granted after +1 +\d+ms/)
    assert.match(stdout, /130 +waiter 129 .* (\d+ms|\d+\.\ds) /)
    const whole = JSON.parse((await run('show', 'crowd', '--json')).stdout)
    assert.equal(whole.waiters.length, 130)
    await crowd.close()
    await Promise.all(waiters)
  })

  it('sessions lists the clients, and how many locks each holds', async () => {
    await using other = await connect(cluster.addresses, { label: 'billing' })
    await other.lock('invoice/1')
    const lines = (await run('sessions', '--json')).stdout.trim().split('\n')
    const billing = lines.map((line) => JSON.parse(line)).find(({ label }) => label === 'billing')
    assert.deepEqual([billing.heldCount, billing.waitingCount], [1, 0])
    assert.match((await run('sessions')).stdout, /billing/)
  })

  it('watch shows each change until it is interrupted', async () => {
    await using watching = start('watch', 'gate')
    await watching.line(/0 holders/)
    const lock = await keeper.lock('gate', { label: 'porter' })
    await watching.line(/granted: porter/)
    await lock.release()
    await watching.line(/left \(released\): porter/)
    watching.signal('SIGINT')
    assert.equal((await watching.ended()).code, 0)
  })

  it('lock prints requests to release the lock, and the command continues', async () => {
    await using holder = start('lock', 'gate', ...SH, 'echo up; exec sleep 60')
    await holder.line(/up/)
    for (const [action, note] of [
      ['request-release', 'anna'],
      ['suspend', 'ben'],
    ] as const) {
      assert.equal((await run(action, 'gate', '--note', note)).code, 0)
      await eventually(
        'the request is printed',
        SOON_MS,
        () => new RegExp(`asked to release "gate": .*${note}`).test(holder.stderr) || undefined,
      )
    }
    holder.signal('SIGTERM')
    assert.equal((await holder.ended()).code, 128 + 15)
  })

  it('suspend stops grants and asks the holder to release, and resume allows grants again', async () => {
    await using holder = await keeper.lock('valve')
    const asked = new Promise<string>((resolve) => holder.onReleaseRequested(resolve))
    const suspended = await run('suspend', 'valve', '--note', 'maintenance')
    assert.equal(suspended.code, 0, suspended.stderr)
    assert.match(await asked, /maintenance/)
    await holder.release()
    assert.equal((await run('lock', 'valve', '--wait', '0', '--', 'true')).code, EXIT.tempFail)
    assert.match(
      (await run('show', 'valve')).stdout,
      /Not granted: suspended until it is resumed \(maintenance\)/,
    )
    assert.equal((await run('resume', 'valve')).code, 0)
    assert.equal((await run('lock', 'valve', '--wait', '0', '--', 'true')).code, 0)
    assert.equal((await run('resume', 'valve')).code, EXIT.tempFail)
    assert.equal((await run('request-release', 'valve')).code, EXIT.tempFail)
  })
})
