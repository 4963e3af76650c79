import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { listProcesses, processStat } from '../../../src/cli/jobs/process-table.js'
import { SUPERVISOR_TITLE } from '../../../src/cli/jobs/protocol.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { MAIN, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needsLinux } from '../../support/needs.js'
import { CrontabFolder } from './crontab-folder.js'

const SOON_MS = 60_000
/** The jobs of these tests run on request. */
const NOT_SOON = '0 0 29 2 *'
const UNTIL_GO = 'echo begun $$; until [ -e go ]; do sleep 0.1; done; echo ended'
const MIB = 1024 * 1024
/** `spawn` blocks until the system has run the new process, which takes this long on an overloaded host. */
const SLOW_SPAWN = `
  import processes from 'node:child_process'
  import { syncBuiltinESMExports } from 'node:module'
  const { spawn } = processes
  processes.spawn = (...args) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
    return spawn(...args)
  }
  syncBuiltinESMExports()`

const runs = (pid: number): boolean => processStat(pid)?.isZombie === false

describe('the service of a crontab', { timeout: 600_000, skip: needsLinux('/proc') }, () => {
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

  const schedules = (...args: string[]) => runCli(['--connect', cluster.addresses, 'schedules', ...args])

  function hasHosts(name: string, count: number): Promise<unknown> {
    return eventually(`${name} has ${count} hosts`, SOON_MS, async () => {
      const { stdout } = await schedules(name, '--json')
      return JSON.parse(stdout || '{}').hostCount === count || undefined
    })
  }

  /** The keys of `jobs` are their comments. `tail` ends the shell line that starts the service. */
  class Host extends Program {
    readonly folder: CrontabFolder
    readonly #names: readonly string[]

    constructor(jobs: Record<string, string>, tail = '') {
      const lines = Object.entries(jobs).map(
        ([comment, command]) => `# lockkeeper: ${comment}\n${NOT_SOON} ${command}`,
      )
      const folder = new CrontabFolder(['CRON_TZ=UTC', 'SHOP=of the file', ...lines].join('\n'))
      const inherited = { SHELL: '/bin/false', SHOP: 'inherited', OWN: 'of the service', LOCKKEEPER_PID: '1' }
      const env = { ...inherited, HOME: folder.home, LOCKKEEPER_ADDRESSES: cluster.addresses }
      const command = [process.execPath, MAIN, 'schedule', '--file', folder.file]
      super('bash', ['-c', `echo $$; exec "$@" ${tail}`, 'bash', ...command], { env })
      this.folder = folder
      this.#names = Object.keys(jobs).map((comment) => comment.split(' ')[0]!)
    }

    get pid(): number {
      return Number(this.lines[0]!.text)
    }

    get supervisors(): number[] {
      const children = listProcesses('linux').filter(({ parent }) => parent === this.pid)
      return children.filter(({ name }) => name === SUPERVISOR_TITLE).map(({ pid }) => pid)
    }

    async waitsForAll(): Promise<void> {
      for (const name of this.#names) await hasHosts(name, 1)
    }

    async run(...names: string[]): Promise<void> {
      await this.waitsForAll()
      for (const name of names) assert.equal((await schedules('run', name)).code, 0)
    }

    /** Resolves with the pid of a job that runs `UNTIL_GO`. */
    async begun(name: string): Promise<number> {
      return Number((await this.line(RegExp(`^${name}: begun`))).text.split(' ')[2])
    }

    says(pattern: RegExp): Promise<unknown> {
      return eventually(`stderr has ${pattern}`, SOON_MS, () => pattern.exec(this.stderr) ?? undefined)
    }

    override async [Symbol.asyncDispose](): Promise<void> {
      await super[Symbol.asyncDispose]()
      this.folder[Symbol.dispose]()
    }
  }

  function lastRunOf(name: string) {
    return eventually(`a run of ${name} has ended`, SOON_MS, async () => {
      return JSON.parse((await schedules(name, '--json')).stdout).runs[0]
    })
  }

  const outcomesOf = (...names: string[]) =>
    Promise.all(names.map(async (name) => (await lastRunOf(name)).outcome))

  function peakBytesOf(pid: number): number {
    return 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1])
  }

  it('runs each job as cron would, apart from the others, and lets them finish at SIGTERM', async () => {
    await using host = new Host({
      long: UNTIL_GO,
      'hung --max-hold 500ms': 'echo "pid=$LOCKKEEPER_PID"; while kill -s URG $PPID; do sleep 0.1; done',
      probe: String.raw`echo "$PWD|$SHELL|$SHOP|$OWN|$LOCKKEEPER_DUE"; cat /dev/stdin >/dev/stderr; printf last; exit 3%one%100\%`,
    })
    await host.run('long', 'hung', 'probe')
    const [probe, hung] = await Promise.all([lastRunOf('probe'), lastRunOf('hung')])
    assert.deepEqual(
      [probe.outcome, probe.exitCode, hung.outcome, hung.exitCode],
      ['failed', 3, 'failed', 74],
    )
    assert.equal(host.supervisors.length, 1)

    host.signal('SIGTERM')
    await host.says(/Waiting up to 1h for "long" to finish/)
    await hasHosts('probe', 0)
    assert.equal((await keeper.get('long')).holderCount, 1)
    host.folder.touch('go')
    const { code, stdout, stderr } = await host.ended()
    assert.deepEqual([code, await outcomesOf('long')], [0, ['succeeded']])
    const due = new Date(Number(probe.dueMs)).toISOString()
    assert.deepEqual(stdout.match(/^(probe|hung): .*/gm)!.sort(), [
      'hung: pid=',
      `probe: ${host.folder.home}|/bin/sh|of the file|of the service|${due}`,
      'probe: last',
    ])
    assert.match(stdout, /^long: ended$/m)
    assert.deepEqual(stderr.match(/^probe: .*/gm), ['probe: one', 'probe: 100%'])
    assert.match(stderr, /^lockkeeper: hung: .*maximum hold/m)
    assert.doesNotMatch(stderr, /skipped/)
  })

  for (const [cause, tail, signals] of [
    ['the time of --finish', '--finish 1s', ['SIGTERM']],
    ['a second signal', '', ['SIGTERM', 'SIGTERM']],
    ['Ctrl-C', '', ['SIGINT']],
  ] as const)
    fullTest(`signals all jobs after ${cause}, and only then begins --kill-after`, async () => {
      const [plain, deaf] = [`plain${signals.join('')}`, `deaf${signals.join('')}`]
      await using host = new Host(
        { [plain]: UNTIL_GO, [`${deaf} --kill-after 200ms`]: `trap 'echo asked' TERM INT; ${UNTIL_GO}` },
        tail,
      )
      await host.run(plain, deaf)
      await Promise.all([host.begun(plain), host.begun(deaf)])
      for (const signal of signals) {
        host.signal(signal)
        // A signal that follows at once counts as the same request.
        await setTimeout(1_500)
      }
      const { code, stdout } = await host.ended()
      assert.ok(code! > 128)
      assert.match(stdout, /: asked$/m)
      assert.deepEqual(await outcomesOf(plain, deaf), ['interrupted', 'interrupted'])
    })

  for (const signal of ['SIGKILL', 'SIGSTOP'] as const)
    fullTest(
      `has a supervisor that kills thirty jobs before their locks are free after ${signal}`,
      async () => {
        const names = Array.from({ length: 30 }, (_, k) => `${signal}/${k}`)
        const deaf = "trap '' TERM; echo begun $$; sleep 300"
        await using host = new Host(Object.fromEntries(names.map((name) => [name, deaf])))
        await host.run(...names)
        const pids = await Promise.all(names.map((name) => host.begun(name)))
        host.signal(signal)
        await using _next = await keeper.lock(names)
        assert.deepEqual(pids.filter(runs), [])
      },
    )

  fullTest(
    'goes on with all jobs when its supervisor is killed, and ends only the one that loses its lock',
    async () => {
      await using host = new Host({ kept: UNTIL_GO, forced: UNTIL_GO, later: 'true' })
      await host.run('kept', 'forced')
      const [kept, forced] = await Promise.all([host.begun('kept'), host.begun('forced')])
      process.kill(host.supervisors[0]!, 'SIGKILL')
      await keeper.forceRelease('forced')
      await host.says(/forced: the lock on "forced" was lost/)
      assert.deepEqual([runs(kept), runs(forced)], [true, false])
      await schedules('run', 'later')
      host.folder.touch('go')
      assert.deepEqual(await outcomesOf('kept', 'later'), ['succeeded', 'succeeded'])
    },
  )

  fullTest('keeps its locks while it starts many jobs at one time on an overloaded host', async () => {
    const names = Array.from({ length: 30 }, (_, k) => `crowd/${k}`)
    const lines = names.map((name) => `# lockkeeper: ${name}\n* * * * * sleep 1`)
    using folder = new CrontabFolder(['CRON_TZ=UTC', ...lines].join('\n'))
    const slowSpawn = ['--import', `data:text/javascript,${encodeURIComponent(SLOW_SPAWN)}`]
    const args = [...slowSpawn, MAIN, 'schedule', '--file', folder.file, '--ttl', '5s']
    const env = { HOME: folder.home, LOCKKEEPER_ADDRESSES: cluster.addresses }
    await using host = new Program(process.execPath, args, { env })
    await eventually('the first minute begins', 2 * SOON_MS, async () => {
      return (await keeper.get(names.at(-1)!)).holderCount > 0 || undefined
    })
    host.signal('SIGTERM')
    assert.doesNotMatch((await host.ended()).stderr, /lost/)
    for (const name of names) assert.deepEqual(await outcomesOf(name), ['succeeded'])
  })

  fullTest('fails a job that still has its wrapper, and says what to remove', async () => {
    await using host = new Host({
      wrapped: `${process.execPath} ${MAIN} schedule wrapped --at-least 1h --quiet -- true`,
      other: `${process.execPath} ${MAIN} schedule inner --at-least 1h -- sh -c 'echo "due=\${LOCKKEEPER_DUE-unset}"'`,
    })
    await host.run('wrapped', 'other')
    await host.says(/^wrapped: lockkeeper: .*Remove "lockkeeper schedule/m)
    await host.line(/^other: due=unset$/)
    assert.deepEqual(await outcomesOf('wrapped', 'other'), ['failed', 'succeeded'])
  })

  fullTest('gives a slow reader every line whole, also after the stop', async () => {
    const reader = `> >(while dd bs=16k count=1 status=none of=$HOME/piece && [ -s ~/piece ]; do cat ~/piece; sleep 0.02; done) 2>&1`
    await using host = new Host(
      { left: `${UNTIL_GO}; seq 100000`, right: `${UNTIL_GO}; seq 100000 >&2` },
      reader,
    )
    await host.run('left', 'right')
    await Promise.all([host.begun('left'), host.begun('right')])
    host.signal('SIGTERM')
    host.folder.touch('go')
    const { stdout } = await host.ended(SOON_MS)
    for (const name of ['left', 'right'])
      assert.deepEqual(
        stdout.match(RegExp(`^${name}: \\d+$`, 'gm')),
        Array.from({ length: 100_000 }, (_, k) => `${name}: ${k + 1}`),
      )
  })

  fullTest('runs its jobs while the reader is stalled, and then says how much it has dropped', async () => {
    const reader = '> >(until [ -e ~/go ] || [ ! -d ~ ]; do sleep 0.1; done; cat >/dev/null)'
    await using host = new Host({ loud: 'yes $(seq -s, 300) | head -c 300M', calm: 'seq 100000' }, reader)
    await host.run('loud', 'calm')
    assert.deepEqual(await outcomesOf('loud', 'calm'), ['succeeded', 'succeeded'])
    await host.says(/output on stdout is dropped: its reader has stalled/)
    assert.ok(peakBytesOf(host.pid) < 200 * MIB)
    host.folder.touch('go')
    await host.says(/\d{9} bytes of output were dropped/)
  })

  fullTest('says at its exit how much output a reader that has left has missed', async () => {
    await using host = new Host({ unread: 'echo 1234' }, '> >(:)')
    await host.run('unread')
    await host.says(/output on stdout is dropped: EPIPE/)
    host.signal('SIGTERM')
    assert.match((await host.ended()).stderr, /exiting without 13 bytes of output/)
  })

  for (const [state, reader] of [
    ['stalled', '> >(exec >&- 2>&-; while [ -d ~ ]; do sleep 0.1; done) 2>&1'],
    ['gone', '> >(:) 2>&1'],
  ] as const)
    fullTest(
      `runs a job and exits at SIGTERM although the reader of all its output is ${state}`,
      async () => {
        await using host = new Host({ [state]: 'seq 500000; seq 500000 >&2' }, reader)
        await host.run(state)
        assert.deepEqual(await outcomesOf(state), ['succeeded'])
        host.signal('SIGTERM')
        assert.equal((await host.ended()).code, 0)
      },
    )

  fullTest('splits an endless line between its characters, and keeps little of it in memory', async () => {
    await using host = new Host({ endless: String.raw`yes € | tr -d '\n' | head -c 300000000` }, '> ~/out')
    await host.run('endless')
    assert.deepEqual(await outcomesOf('endless'), ['succeeded'])
    assert.ok(peakBytesOf(host.pid) < 200 * MIB)
    host.signal('SIGTERM')
    await host.ended()
    const count = `sed 's/^endless: //' out | tr -d '\\n' | wc -c; grep -acv '^endless: €.*€$' out`
    const { stdout } = spawnSync('sh', ['-c', count], {
      cwd: host.folder.home,
      env: { ...process.env, LC_ALL: 'C' },
      encoding: 'utf8',
    })
    assert.equal(stdout, '300000000\n0\n')
  })

  fullTest('takes at most 150 MB with thirty waiting jobs', async (test) => {
    await using host = new Host(
      Object.fromEntries(Array.from({ length: 30 }, (_, k) => [`waiting${k}`, 'true'])),
    )
    await host.waitsForAll()
    const supervisor = await eventually('the supervisor runs', SOON_MS, () => host.supervisors[0])
    const bytes = peakBytesOf(host.pid) + peakBytesOf(supervisor)
    test.diagnostic(`both processes have taken ${Math.round(bytes / 1e6)} MB`)
    assert.ok(bytes <= 150e6)
  })
})
