import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsLinux } from '../../support/needs.js'
import { LOCKKEEPER, Terminal } from '../../unit/cli/terminal.js'

/** Prints each signal, and works until it gets SIGUSR2. Like RQ, it has a task in another group. */
const WORKER = `#!${process.execPath}
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => console.log(signal))
const task = require('child_process').spawn('cat', { detached: true })
process.on('SIGUSR2', () => process.exit())
setTimeout(process.exit, 100_000)
console.log('works', process.pid, task.pid)`
/** A step in a process group of its own. */
const STEP = 'timeout 100 sh -c "echo works \\$\\$; exec sleep 100"'
const CTRL_C = '\u0003'
const runs = (pid: number): boolean => processStat(pid)?.isZombie === false
const signalsIn = (text: string): string[] => text.match(/SIG[A-Z]+/g) ?? []

describe('a job', { skip: needsLinux('/proc') || needs('script', 'pgrep'), concurrency: 2 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper
  let names = 0
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses)
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
    process.env.PATH = `${cluster.directory}:${process.env.PATH}`
    writeFileSync(join(cluster.directory, 'worker'), WORKER, { mode: 0o755 })
    writeFileSync(join(cluster.directory, 'lk'), `#!/bin/sh\nexec ${LOCKKEEPER} "$@"`, { mode: 0o755 })
  })
  after(async () => {
    await keeper.close()
    await cluster.stop()
  })

  async function start(command: string, options = '') {
    const name = `job${++names}`
    const cli = new Program('sh', ['-c', `exec lk lock ${name} ${options} -- ${command}`])
    const [, pid, task] = (await cli.line(/^works/)).text.split(' ').map(Number)
    const isNamed = () =>
      eventually(
        'it is named',
        30_000,
        () => new RegExp(`waiting for .*pid ${pid}`).exec(cli.stderr) ?? undefined,
      )
    return {
      name,
      cli,
      pid: pid!,
      task: task!,
      isNamed,
      [Symbol.asyncDispose]: () => cli[Symbol.asyncDispose](),
    }
  }

  for (const script of ['worker; :', 'setsid worker & wait', 'lk lock $$ -- sh -c "worker; :"; :']) {
    it(`drains under its lock after one SIGTERM: ${script}`, async () => {
      await using job = await start(`sh -c '${script}'`)
      job.cli.signal('SIGTERM')
      await Promise.all([job.isNamed(), job.cli.line(/SIGTERM/)])
      assert.deepEqual([(await keeper.get(job.name)).holders.length, runs(job.task)], [1, true])
      process.kill(job.pid, 'SIGUSR2')
      const { code, stdout } = await job.cli.ended()
      assert.deepEqual([code, signalsIn(stdout)], [143, ['SIGTERM']])
    })

    it(`gets one SIGTERM and then SIGKILL when its lock is lost: ${script}`, async () => {
      await using job = await start(`sh -c '${script}'`, '--ttl 20s')
      await runCli(['force-release', job.name])
      const { code, stdout } = await job.cli.ended()
      assert.deepEqual([code, signalsIn(stdout), runs(job.pid)], [74, ['SIGTERM'], false])
    })
  }

  it('has ended before the next grant if its wrapper is frozen', async () => {
    await using job = await start('worker', '--ttl 8s')
    job.cli.signal('SIGSTOP')
    await using _ = await keeper.lock(job.name)
    assert.equal(runs(job.pid), false)
    job.cli.signal('SIGCONT')
    const { code, stdout } = await job.cli.ended()
    assert.deepEqual([code, signalsIn(stdout)], [74, ['SIGTERM']])
  })

  it('is ended if it kills its wrapper at once', async () => {
    const { code } = await runCli(['lock', 'early', '--', 'sh', '-c', 'kill -9 $PPID; sleep 100'])
    assert.equal(code, null)
  })

  it('is still ended, without a second SIGTERM, after its supervisor was killed', async () => {
    await using job = await start(`sh -c 'echo $PPID; worker; :'`)
    job.cli.signal('SIGTERM')
    await job.isNamed()
    process.kill(Number(execFileSync('pgrep', ['-P', job.cli.lines[0]!.text, 'job-supervisor'])), 'SIGKILL')
    await runCli(['force-release', job.name])
    const { code, stdout } = await job.cli.ended()
    assert.deepEqual([code, signalsIn(stdout)], [74, ['SIGTERM']])
  })

  it('is named if a signal misses its step, and is stopped by the second', async () => {
    await using job = await start(`bash -c 'trap "exit 143" TERM; ${STEP}'`)
    job.cli.signal('SIGTERM')
    await eventually('it is named', 30_000, () => job.cli.stderr.includes(`(pid ${job.pid})`) || undefined)
    job.cli.signal('SIGTERM')
    const { code, stderr } = await job.cli.ended()
    assert.deepEqual([code, runs(job.pid), stderr.match(/has not reached/g)?.length], [143, false, 1])
  })

  it('is stopped in all its groups by one signal with --signal-all', async () => {
    await using job = await start(`bash -c 'trap "exit 143" TERM; ${STEP} | cat'`, '--signal-all')
    job.cli.signal('SIGTERM')
    assert.deepEqual([(await job.cli.ended()).code, runs(job.pid)], [143, false])
  })

  fullTest('is stopped by a second Ctrl-C if the first misses its step', async () => {
    using terminal = new Terminal(`trap : INT; lk lock job${++names} -- bash -c '${STEP}; :'; echo "code $?"`)
    await terminal.shows(/works/)
    terminal.type(CTRL_C)
    await terminal.shows(/has not reached/)
    terminal.type(CTRL_C)
    await terminal.shows(/code \d+/)
  })

  fullTest('keeps the background work of an interactive shell through Ctrl-C', async () => {
    using terminal = new Terminal(`PS1=ready: lk lock job${++names} -- bash --norc`)
    terminal.type('sleep 100 & echo "pid $!"\n')
    const pid = Number((await terminal.shows(/pid (\d+).*ready:/s))[1])
    for (const _ of [1, 2, 3]) {
      terminal.type(CTRL_C)
      await setTimeout(700)
    }
    assert.equal(runs(pid), true)
    process.kill(pid)
  })

  it('loses the worker of a killed step, but neither its daemon nor other programs of the terminal', async () => {
    const script = `setsid sleep 100 & echo "daemon $!"; ${STEP} & read line; exit 137`
    const other = '(sleep 0.5; exec timeout 100 sleep 100) & echo "other $!"'
    using terminal = new Terminal(`${other}; lk lock job${++names} -- sh -c '${script}'; echo "code $?"; cat`)
    const pidOf = async (word: string) => Number((await terminal.shows(new RegExp(`${word} (\\d+)\\n`)))[1])
    const pids = await Promise.all(['works', 'daemon', 'other'].map(pidOf))
    terminal.type('\n')
    await terminal.shows(new RegExp(`ended: .*pid ${pids[0]}.*left running.*pid ${pids[1]}.*code 137`, 's'))
    assert.deepEqual(pids.map(runs), [false, true, true])
    for (const pid of pids.slice(1)) process.kill(pid)
  })

  function copyOfProduct(): string {
    const folder = mkdtempSync(join(cluster.directory, 'product-'))
    for (const path of ['package.json', 'dist/programs', 'dist/src/cli/main.js'])
      cpSync(path, join(folder, path), { recursive: true })
    symlinkSync(resolve('node_modules'), join(folder, 'node_modules'))
    return folder
  }

  it('is still guarded if the product is removed while it waits', async () => {
    const folder = copyOfProduct()
    const first = await keeper.lock('removed')
    const args = [join(folder, 'dist/src/cli/main.js'), 'lock', 'removed', '--', 'sh', '-c', `${STEP}; :`]
    await using cli = new Program(process.execPath, args)
    await eventually('it waits', 30_000, async () => (await keeper.get('removed')).waiters[0])
    await eventually('its supervisor runs', 30_000, () =>
      processStat(cli.childPid)?.name === 'job-supervisor' ? true : undefined,
    )
    rmSync(folder, { recursive: true })
    await first.release()
    const pid = Number((await cli.line(/^works/)).text.split(' ')[1])
    cli.signal('SIGKILL')
    await eventually('the step ends', 30_000, () => !runs(pid) || undefined)
  })

  it('does not start without a supervisor, so that strict work can run later', async () => {
    const folder = copyOfProduct()
    rmSync(join(folder, relative('.', fileURLToPath(import.meta.resolve('#supervisor')))))
    const args = ['once', 'unguarded', '--strict', '--', 'echo', 'ran']
    await using cli = new Program(process.execPath, [join(folder, 'dist/src/cli/main.js'), ...args])
    const { code, stdout, stderr } = await cli.ended()
    assert.deepEqual([code, stdout], [126, ''], stderr)
    assert.match(stderr, /its supervisor cannot run/)
    assert.equal((await runCli(args)).stdout, 'ran\n')
  })

  it('does not start after a signal during the start of its supervisor, so that strict work can run later', async () => {
    const folder = copyOfProduct()
    const supervisor = join(folder, relative('.', fileURLToPath(import.meta.resolve('#supervisor'))))
    writeFileSync(supervisor, 'process.stdin.resume()')
    const args = ['once', 'unstarted', '--', 'echo', 'ran']
    await using cli = new Program(process.execPath, [join(folder, 'dist/src/cli/main.js'), ...args])
    await eventually('it has its turn', 30_000, async () => (await keeper.get('unstarted')).holders[0])
    cli.signal('SIGTERM')
    const { code, stdout, stderr } = await cli.ended()
    assert.deepEqual([code, stdout], [143, ''], stderr)
    assert.match(stderr, /nothing was started/)
    assert.equal((await runCli(args)).stdout, 'ran\n')
  })

  it('stops the workers that leave its group while the group is signalled', async () => {
    const leaver = 'sleep $((900 + i * 3))e-3; exec setsid sleep 100'
    const script = `for i in $(seq 100); do (${leaver}) & done; sleep 1; echo works; wait`
    await using job = await start(`sh -c '${script}'`, '--kill-after 20s')
    job.cli.signal('SIGTERM')
    const { code, stderr } = await job.cli.ended()
    assert.doesNotMatch(stderr, /killed what/)
    assert.equal(code, 143, stderr)
  })

  it('does not signal a worker again that has left its group in order to clean up', async () => {
    const cleaner = `trap 'exec timeout 60 sh -c "sleep 1; echo cleaned"' TERM; sleep 100 & echo ready; wait`
    writeFileSync(join(cluster.directory, 'cleaner'), `#!/bin/sh\n${cleaner}`, { mode: 0o755 })
    const script = 'trap "wait; exit 0" TERM; for i in $(seq 10); do cleaner & done; echo works; wait'
    await using job = await start(`sh -c '${script}'`)
    const ready = () => job.cli.lines.filter(({ text }) => text === 'ready').length === 10 || undefined
    await eventually('all workers have their trap', 30_000, ready)
    job.cli.signal('SIGTERM')
    assert.equal((await job.cli.ended()).stdout.match(/cleaned/g)?.length, 10)
  })

  it('keeps its lock for the work in the background of a success, and fails if that is stopped', async () => {
    const slow = ['--', 'sh', '-c', '(sleep 3; echo uploaded) &']
    const [lock, once] = await Promise.all(
      ['lock', 'once'].map((name) => runCli([name, `${name}/slow`, ...slow])),
    )
    for (const { code, stdout } of [lock, once]) assert.deepEqual([code, stdout], [0, 'uploaded\n'])
    const args = ['once', 'stopped', '--', 'sh', '-c', '(sleep 100; true) &']
    await using cli = new Program('lk', args)
    await eventually('it is named', 30_000, () => /waiting for .*sleep/.exec(cli.stderr) ?? undefined)
    cli.signal('SIGTERM')
    assert.deepEqual([(await cli.ended()).code, (await runCli(args)).code], [70, 73])
  })

  it('has a supervisor without a JIT compiler if its wrapper has none', async () => {
    const script = 'grep -q rwxp /proc/$(pgrep -P $PPID job-supervisor)/maps; echo $?'
    const found = []
    for (const NODE_OPTIONS of ['', '--jitless']) {
      await using cli = new Program('lk', ['lock', 'jit', '--', 'sh', '-c', script], {
        env: { NODE_OPTIONS },
      })
      found.push((await cli.ended()).stdout)
    }
    assert.deepEqual(found, ['0\n', '1\n'])
  })

  it('is killed and named after --kill-after', async () => {
    await using job = await start('worker', '--kill-after 100ms')
    job.cli.signal('SIGTERM')
    const { code, stderr } = await job.cli.ended()
    assert.equal(code, 137)
    assert.match(stderr, new RegExp(`killed what had not stopped yet: .*pid ${job.pid}`))
  })

  it('gets a signal that does not ask it to stop', async () => {
    await using job = await start('worker')
    job.cli.signal('SIGUSR2')
    assert.equal((await job.cli.ended()).code, 0)
  })

  for (const [script, signal, code] of [
    ['worker & wait', 'SIGINT', 130],
    ['trap "exit 1" INT; setsid worker & wait', 'SIGTERM', 1],
  ])
    it(`drains after Ctrl-C, and is killed by another: ${script}`, async () => {
      using terminal = new Terminal(`trap : INT; lk lock job${++names} -- sh -c '${script}'; echo "code $?"`)
      await terminal.shows(/works/)
      terminal.type(CTRL_C)
      await Promise.all([terminal.shows(/waiting for/), terminal.shows(/SIG/)])
      terminal.type(CTRL_C)
      await terminal.shows(new RegExp(`killed what.*code ${code}\n`, 's'))
      assert.deepEqual(signalsIn(terminal.text), [signal])
    })

  for (const redirect of ['', '</dev/null'])
    for (const end of ['exit 143', 'kill $$'])
      it(`loses its daemon to a signal, but not to an exit code: ${end} ${redirect}`, async () => {
        const script = `setsid sleep 100 & echo "daemon $!"; ${end}`
        using terminal = new Terminal(
          `lk lock job${++names} -- sh -c '${script}' ${redirect}; echo "code $?"`,
        )
        const pid = Number((await terminal.shows(/daemon (\d+)\n.*code 143/s))[1])
        const isAmbiguous = redirect === '' && realpathSync('/bin/sh').endsWith('bash')
        assert.equal(runs(pid), end === 'exit 143' && !isAmbiguous)
        if (runs(pid)) process.kill(pid)
      })
})
