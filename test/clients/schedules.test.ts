import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { CLIENTS_ENVIRONMENT } from '../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../src/client/index.js'
import { effort, fullTest } from '../support/full-run.js'
import { eventually } from '../support/harness/eventually.js'
import { Program } from '../support/harness/program.js'
import { blocksOf } from '../support/pages.js'
import {
  ClientDriver,
  type ClientLanguage,
  type DriverOptions,
  type DriverSchedule,
  STEP_MS_MAX,
} from './driver.js'
import { emptyFolder, JAVA_OPTIONS, NO_TOOLS, shell } from './tools.js'

const CLIENTS: Record<string, { language: ClientLanguage; blocks?: boolean }> = {
  TypeScript: { language: 'TypeScript' },
  'Python with asyncio': { language: 'Python' },
  'blocking Python': { language: 'Python', blocks: true },
  Go: { language: 'Go' },
  Java: { language: 'Java' },
}
const EVERY_SECOND = { cron: '* * * * * *' }
/** A new period is due at once, so this gives one run. */
const ONE_RUN = { everyMs: 3_600_000 }
const NOT_SOON = { cron: '0 0 29 2 *', timeZone: 'Europe/Berlin' }
const SHORT_TTL_MS = 3_000

interface RecordedRun {
  outcome: string
  token: string
  host: string
  message: string
}

/** A driver whose events about schedules begin with their name. */
class ScheduleHost implements AsyncDisposable {
  readonly driver: ClientDriver
  readonly #blocks: boolean

  constructor(driver: ClientDriver, blocks = false) {
    this.driver = driver
    this.#blocks = blocks
  }

  schedule(name: string, options: Omit<DriverSchedule, 'name'>) {
    return this.driver.call('schedule', { name, blocks: this.#blocks, ...options })
  }

  events(name: string, pattern: RegExp): string[] {
    const own = this.driver.events.filter((event) => event.startsWith(`${name}: `))
    return own.map((event) => event.slice(name.length + 2)).filter((event) => pattern.test(event))
  }

  event(name: string, pattern: RegExp, count = 1): Promise<string> {
    return eventually(
      `${name} has ${pattern}`,
      STEP_MS_MAX,
      () => this.events(name, pattern)[count - 1],
    ).catch((cause) => assert.fail(`${cause}; the events were:\n${this.events(name, /^/).join('\n')}`))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.driver[Symbol.asyncDispose]()
  }
}

describe('a schedule', { skip: NO_TOOLS }, () => {
  let cluster: LocalCluster
  let operator: Keeper
  const hosts: Record<string, ScheduleHost> = {}
  let names = 0

  async function start(client: string, options?: DriverOptions, at = cluster): Promise<ScheduleHost> {
    const { language, blocks } = CLIENTS[client]!
    return new ScheduleHost(await ClientDriver.connect(language, at.addresses, options), blocks)
  }

  before(async () => {
    cluster = await LocalCluster.start({ nodes: 3 })
    operator = await connect(cluster.addresses, { ttlMs: STEP_MS_MAX, connectTimeoutMs: STEP_MS_MAX })
    for (const client of Object.keys(CLIENTS)) hosts[client] = await start(client)
  })
  after(async () => {
    await operator?.close()
    await Promise.all(Object.values(hosts).map((host) => host[Symbol.asyncDispose]())).finally(() =>
      cluster?.stop(),
    )
  })

  function inEach(
    title: string,
    run: (host: ScheduleHost, name: string, client: string) => Promise<void>,
    test = it as typeof fullTest,
  ): void {
    describe(title, { concurrency: true }, () => {
      for (const client of Object.keys(CLIENTS))
        test(client, () => run(hosts[client]!, `job/${++names}/ü`, client))
    })
  }

  async function recordOf(name: string, at = cluster): Promise<{ runs?: RecordedRun[]; hostCount?: number }> {
    const response = await fetch(`http://${at.adminAddresses[0]}/lockkeeper.v1.Lockkeeper/GetName`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name }),
    })
    return ((await response.json()) as { schedule?: object }).schedule ?? {}
  }

  /** Waits until the runs that have begun have these outcomes, the oldest first. */
  function recorded(name: string, ...outcomes: string[]): Promise<RecordedRun[]> {
    return eventually(`${name} has the runs [${outcomes}]`, STEP_MS_MAX, async () => {
      const runs = ((await recordOf(name)).runs ?? [])
        .filter(({ outcome }) => !outcome.endsWith('SKIPPED'))
        .reverse()
      return outcomes.every((outcome, k) => runs[k]?.outcome === `RUN_OUTCOME_${outcome}`) ? runs : undefined
    })
  }

  function hasHosts(name: string, count: number): Promise<unknown> {
    return eventually(
      `${name} has ${count} hosts`,
      STEP_MS_MAX,
      async () => ((await recordOf(name)).hostCount ?? 0) === count || undefined,
    )
  }

  inEach('records a run with its token and its host', async (host, name, client) => {
    void host.schedule(name, { ...ONE_RUN, label: client })
    const [run] = await recorded(name, 'SUCCEEDED')
    assert.equal(await host.event(name, /^run/), `run ${run!.token} for 0`)
    assert.equal(run!.host, client)
    assert.deepEqual(host.events(name, /^error/), [])
  })

  inEach('records and reports a run that fails, does not repeat it, and goes on', async (host, name) => {
    const [failing, declining] = [`${name}/failing`, `${name}/declining`]
    void host.schedule(failing, { cron: '*/2 * * * * *', fails: true, strict: false })
    void host.schedule(declining, { ...ONE_RUN, ends: 'not done' })
    assert.match((await recorded(failing, 'FAILED', 'FAILED'))[0]!.message, /the work has failed/)
    await host.event(failing, /^error other, unknown: .*the work has failed/, 2)
    await host.event(failing, /^run/, 2)
    const [first, second] = host.events(failing, /^run/).map((event) => Number(event.split(' ')[3]))
    assert.ok(first! % 2_000 === 0 && second! > first!)
    await host.event(declining, /^error \w*, not done: .*declined/)
    assert.equal((await recorded(declining, 'FAILED')).length, 1)
  })

  inEach('reports a run that is skipped or held up', async (host, name) => {
    const [skipping, queueing, close] = [`${name}/skipping`, `${name}/queueing`, `${name}/close`]
    await using lock = await operator.lock([skipping, queueing])
    void host.schedule(skipping, EVERY_SECOND)
    void host.schedule(queueing, { ...EVERY_SECOND, queues: true })
    void host.schedule(close, { ...EVERY_SECOND, atLeastMs: 3_600_000 })
    await host.event(skipping, /^error missed, not done: .* at 20\S+Z was skipped: its name is held/)
    await host.event(queueing, /^error missed, not done: .* cannot start: its name is held/)
    await host.event(close, /^error missed, not done: .* was skipped: another run has begun/)
    assert.deepEqual([...host.events(skipping, /^run/), ...host.events(queueing, /^run/)], [])
    await lock.release()
    await recorded(queueing, 'SUCCEEDED')
  })

  inEach('stops a run at its limit, and records it as failed', async (host, name) => {
    void host.schedule(name, { ...ONE_RUN, atMostMs: 100, strict: false, ends: 'when stopped' })
    await host.event(name, /^error lost, (unknown|not done)/)
    await hasHosts(name, 1)
    assert.equal((await recorded(name, 'FAILED')).length, 1)
  })

  inEach('fails at once with invalid options', async (host, name, client) => {
    const invalid = [
      {},
      { cron: 'at night' },
      { cron: '0 0 31 2 *' },
      // Java's ZoneId refuses it by itself.
      ...(client === 'Java' ? [] : [{ ...EVERY_SECOND, timeZone: 'Europe/Atlantis' }]),
      { ...EVERY_SECOND, ...ONE_RUN },
      { everyMs: -1 },
      { ...ONE_RUN, atMostMs: -1 },
    ]
    for (const options of invalid)
      await assert.rejects(host.schedule(name, options), { kind: 'INVALID', outcome: 'not done' })
    assert.deepEqual(await recordOf(name), {})
  })

  inEach('withdraws its offer when it is stopped', async (host, name) => {
    const waiting = host.schedule(name, { ...NOT_SOON, blocks: false })
    await hasHosts(name, 1)
    await waiting.cancel()
    await assert.rejects(waiting, { kind: 'cancelled' })
    await hasHosts(name, 0)
    assert.deepEqual(host.events(name, /^/), [])
  })

  it('in Java interrupts its run when it is stopped, and records that', async () => {
    const running = hosts.Java!.schedule('stopped', { ...ONE_RUN, ends: 'when stopped' })
    await hosts.Java!.event('stopped', /^run/)
    await running.cancel()
    await assert.rejects(running, { kind: 'cancelled' })
    await hosts.Java!.event('stopped', /^error other, unknown: .*InterruptedException/)
    await recorded('stopped', 'INTERRUPTED')
  })

  inEach(
    'repeats the run of a lost host only if it is not strict, and takes a late outcome',
    async (other, name, client) => {
      const [strict, repeatable] = [`${name}/strict`, `${name}/repeatable`]
      await using frozen = await start(client, { ttlMs: SHORT_TTL_MS })
      for (const host of [frozen, other]) {
        void host.schedule(strict, { ...ONE_RUN, pauses: host === frozen })
        void host.schedule(repeatable, { ...ONE_RUN, pauses: host === frozen, strict: false })
        for (const each of [strict, repeatable]) await frozen.event(each, /^run/)
      }
      frozen.driver.signal('SIGSTOP')
      await recorded(repeatable, 'INTERRUPTED', 'SUCCEEDED')
      await other.event(strict, /^error no result, unknown: .* was interrupted: its host lost its session/)
      await recorded(strict, 'INTERRUPTED')
      frozen.driver.signal('SIGCONT')
      await frozen.driver.call('proceed', {})
      await frozen.event(strict, /^error lost/)
      assert.equal((await recorded(strict, 'SUCCEEDED')).length, 1)
      assert.deepEqual(other.events(strict, /^run/), [])
    },
  )

  inEach('ends at a close, which records how each run has ended', async (other, name, client) => {
    await using closing = await start(client)
    const jobs = {
      finishing: { ...ONE_RUN, pauses: true },
      strict: { ...ONE_RUN, ends: 'when stopped' },
      repeatable: { ...ONE_RUN, ends: 'when stopped', strict: false },
    } as const
    const waiting = closing.schedule(`${name}/waiting`, NOT_SOON)
    const calls = Object.entries(jobs).map(([job, options]) => closing.schedule(`${name}/${job}`, options))
    for (const job of Object.keys(jobs)) await closing.event(`${name}/${job}`, /^run/)
    await hasHosts(`${name}/waiting`, 1)
    const closed = closing.driver.call('close', {})
    await assert.rejects(waiting, { kind: 'closed' })
    await hasHosts(`${name}/waiting`, 0)

    await recorded(`${name}/strict`, 'INTERRUPTED')
    void other.schedule(`${name}/repeatable`, { ...ONE_RUN, strict: false })
    await recorded(`${name}/repeatable`, 'INTERRUPTED', 'SUCCEEDED')
    assert.equal((await operator.get(`${name}/finishing`)).holderCount, 1)
    await closing.driver.call('proceed', {})
    await recorded(`${name}/finishing`, 'SUCCEEDED')
    for (const call of calls) await assert.rejects(call, { kind: 'closed' })
    await closed
  })

  inEach(
    'is not reported as a long wait',
    async (_, name, client) => {
      await using host = await start(client, { ttlMs: SHORT_TTL_MS, reports: true })
      await using _lock = await operator.lock([name, `${name}/later`])
      void host.schedule(name, NOT_SOON)
      await hasHosts(name, 1)
      void host.driver.call('lock', { name: `${name}/later` })
      await host.driver.event(/still waiting for .*later/)
      assert.deepEqual(
        host.driver.events.filter((event) => event.includes(`"${name}"`)),
        [],
      )
    },
    fullTest,
  )

  fullTest('reports an outage, and records a run that has ended during it before any repeat', async () => {
    await using own = await LocalCluster.start({ nodes: 1 })
    await using stack = new AsyncDisposableStack()
    const all: [string, ScheduleHost][] = []
    for (const client of Object.keys(CLIENTS)) {
      const host = stack.use(
        await start(client, { ttlMs: SHORT_TTL_MS, connectTimeoutMs: SHORT_TTL_MS }, own),
      )
      void host.schedule(client, { ...ONE_RUN, pauses: true, strict: false })
      void host.schedule(`${client}/waiting`, NOT_SOON)
      await host.event(client, /^run/)
      all.push([client, host])
    }
    await own.node(1).kill()
    for (const [name, host] of all) await host.event(`${name}/waiting`, /^error unavailable, not done/)
    for (const [_, host] of all) await host.driver.call('proceed', {})
    for (const [name, host] of all) await host.event(name, /^error lost/)
    await own.node(1).start()
    for (const [name, host] of all) {
      const { runs } = await eventually(`${name} offers again`, STEP_MS_MAX, async () => {
        const [record, waiting] = [await recordOf(name, own), await recordOf(`${name}/waiting`, own)]
        return record.runs?.[0]?.outcome === 'RUN_OUTCOME_SUCCEEDED' && record.hostCount && waiting.hostCount
          ? record
          : undefined
      })
      assert.equal(runs!.length, 1)
      assert.equal(host.events(name, /^run/).length, 1)
    }
  })

  describe('of the manual', { concurrency: true }, () => {
    /** `pause` follows the line that prints, and makes the run last. */
    const samples = {
      schedules: {
        command: `'${process.execPath}' "$file"`,
        pause: 'await new Promise((done) => setTimeout(done, RUN_MS))',
      },
      python: { command: 'python "$file"', pause: '    import time; time.sleep(RUN_MS / 1000)' },
      java: { command: `java '${JAVA_OPTIONS.join("' '")}' "$file"`, pause: 'Thread.sleep(RUN_MS);' },
      go: {
        command: '"$file.out"',
        pause:
          'select { case <-ctx.Done(): return ctx.Err(); case <-time.After(RUN_MS * time.Millisecond): }',
      },
    }
    for (const [page, { command, pause }] of Object.entries(samples))
      it(`in ${page}.md finishes its run after SIGTERM, and exits at once while it waits`, async () => {
        const [sample] = blocksOf(
          `docs/use/${page}.md`,
          page === 'schedules' ? {} : { heading: 'Schedule a job' },
        )
        const [name, file] = [`payout/${page}`, join(emptyFolder(), sample!.file!)]
        const code = sample!.code
          .replace('0 2 * * *', EVERY_SECOND.cron)
          .replace(/(["'])payout\1/, `"${name}"`)
          .replace(/.*paying out.*/, `$&\n${pause.replace('RUN_MS', String(effort(1_000, 10_000)))}`)
          .replace('"syscall"', '$&\n"time"')
          .replace("from 'lockkeeper'", `from '${import.meta.resolve('lockkeeper')}'`)
        writeFileSync(file, code)
        const env = { ...CLIENTS_ENVIRONMENT, LOCKKEEPER_ADDRESSES: cluster.addresses, file }
        if (page === 'go') await shell('go -C conformance build -ldflags=-w -o "$file.out" "$file"', env)
        const start = () => new Program('bash', ['-c', `exec ${command}`], { env })

        await using running = start()
        await running.line(/^paying out (for 20.+ )?with token \d+$/)
        running.signal('SIGTERM')
        const { stdout, stderr } = await running.ended()
        assert.deepEqual([stdout.match(/paying out/g)!.length, stderr], [1, ''])
        const { runs } = await recordOf(name)
        assert.deepEqual(
          runs!.map(({ outcome }) => outcome).filter((outcome) => outcome !== 'RUN_OUTCOME_SKIPPED'),
          ['RUN_OUTCOME_SUCCEEDED'],
        )

        await operator.suspend(name)
        await using waiting = start()
        await hasHosts(name, 1)
        waiting.signal('SIGTERM')
        await waiting.ended()
        assert.equal((await recordOf(name)).hostCount ?? 0, 0)
      })

    for (const [caller, statement] of Object.entries({
      'its job': 'System.exit(3);',
      'a thread for which its job waits': 'Thread.ofPlatform().start(() -> System.exit(3)).join();',
    }))
      fullTest(`in java.md exits when ${caller} calls System.exit`, async () => {
        const [sample] = blocksOf('docs/use/java.md', { heading: 'Schedule a job' })
        const file = join(emptyFolder(), sample!.file!)
        const code = sample!.code.replace('0 2 * * *', EVERY_SECOND.cron)
        writeFileSync(file, code.replace(/.*paying out.*/, statement))
        const env = { ...CLIENTS_ENVIRONMENT, LOCKKEEPER_ADDRESSES: cluster.addresses }
        await using program = new Program('java', [...JAVA_OPTIONS, file], { env })
        assert.equal((await program.ended()).code, 3)
      })
  })

  it('runs each time once on hosts of all languages, also when the leader is killed', async () => {
    const [name, all] = ['shared', Object.values(hosts)]
    // TypeScript refuses the same schedule twice in one keeper.
    for (const host of [...all, ...all.filter((each) => each !== hosts.TypeScript)])
      void host.schedule(name, EVERY_SECOND)
    for (const host of all) await host.event(name, /^run/)
    await (await cluster.leader()).kill()
    const runs = () => all.flatMap((host) => host.events(name, /^run/))
    const count = runs().length
    await eventually('three more runs begin', STEP_MS_MAX, () => runs()[count + 2])
    const dues = runs().map((event) => event.split(' ')[3])
    assert.deepEqual(dues, [...new Set(dues)])
    for (const host of all) assert.deepEqual(host.events(name, /^error (?!missed)/), [])
  })
})
