/** Runs the payouts in clients/examples on two hosts each, against a provider whose answers the test decides. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { before, describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { CLIENTS, CLIENTS_ENVIRONMENT } from '../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { effort, fullTest } from '../support/full-run.js'
import { eventually } from '../support/harness/eventually.js'
import { Program } from '../support/harness/program.js'
import { emptyFolder, NO_TOOLS, shell } from './tools.js'

const EXAMPLES = join(CLIENTS, 'examples')
const WAIT_MS_MAX = 90_000
const EVERY_TWO_SECONDS = '*/2 * * * * *'
/** Both hosts start within this time. */
const START_MS_MAX = 20_000
const built = emptyFolder()
const PAYOUTS = {
  Python: {
    command: ['python', 'apscheduler_payout.py'],
    unitTests: 'pytest -p no:cacheprovider test_apscheduler_payout.py',
  },
  Go: { command: [join(built, 'payout')], unitTests: 'go -C payout test .' },
}

interface Call {
  readonly host: Program
  readonly key: string
  readonly response: ServerResponse
}

/** One node, two hosts, and a provider that answers at once unless the test waits for a call. */
class PayoutHosts {
  readonly hosts: Program[] = []
  readonly paid: string[] = []
  cluster!: LocalCluster
  #holdsNext = false
  #held: Call | undefined

  async start(t: TestContext, [program, ...args]: string[], settings: NodeJS.ProcessEnv): Promise<void> {
    const provider = createServer(async (request, response) => {
      const key = await text(request)
      this.paid.push(key)
      if (!this.#holdsNext) return void response.end()
      this.#holdsNext = false
      this.#held = { host: this.hosts[Number(request.url!.slice(1))]!, key, response }
    })
    await once(provider.listen(0, '127.0.0.1'), 'listening')
    t.after(() => provider.close().closeAllConnections())
    const cluster = await LocalCluster.start({ nodes: 1 })
    this.cluster = cluster
    t.after(() => cluster[Symbol.asyncDispose]())
    for (const k of [0, 1]) {
      const env = {
        ...CLIENTS_ENVIRONMENT,
        ...settings,
        LOCKKEEPER_ADDRESSES: cluster.addresses,
        PROVIDER_URL: `http://127.0.0.1:${(provider.address() as AddressInfo).port}/${k}`,
        no_proxy: '127.0.0.1',
        TZ: k === 0 ? 'UTC' : 'Asia/Kolkata',
      }
      const host = new Program(program!, args, { cwd: EXAMPLES, env })
      t.after(() => host[Symbol.asyncDispose]())
      this.hosts.push(host)
    }
    for (const host of this.hosts) await host.line(/^waiting/)
  }

  /** The test answers the next call itself. */
  nextCall(): Promise<Call> {
    this.#holdsNext = true
    this.#held = undefined
    return eventually('a host calls the provider', WAIT_MS_MAX, () => this.#held)
  }

  other(host: Program): Program {
    return this.hosts.find((each) => each !== host)!
  }
}

function reportOf(host: Program, key: string): Promise<string> {
  return eventually(`a host reports ${key}`, WAIT_MS_MAX, () =>
    host.lines.find((line) => line.text.startsWith(`${key}: `))?.text.slice(key.length + 2),
  )
}

function skippedBy(host: Program): string[] {
  return host.lines.flatMap((line) => /^(.+): skipped/.exec(line.text)?.[1] ?? [])
}

describe('a schedule', { skip: NO_TOOLS, concurrency: effort(2, 1) }, () => {
  before(() => shell('go -C payout build -ldflags=-w -o "$built" .', { built }, EXAMPLES))

  for (const [language, { command, unitTests }] of Object.entries(PAYOUTS))
    describe(`in ${language}`, { concurrency: true }, () => {
      it('finds the time at which a run was due', async () => void (await shell(unitTests, {}, EXAMPLES)))

      it('runs once with a late host, skips what a long run displaces, and finishes at a shutdown', async (t) => {
        const payout = new PayoutHosts()
        await payout.start(t, command, { SCHEDULE: EVERY_TWO_SECONDS })
        const [punctual, late] = payout.hosts as [Program, Program]

        // On a busy machine, the late host may wake only in time for the next run.
        await eventually('a host starts a run that has ended a second ago', WAIT_MS_MAX, async () => {
          await late.line(/: done$/, late.lines.length)
          late.signal('SIGSTOP')
          const { text: ended } = await punctual.line(/: done$/, punctual.lines.length)
          await sleep(1_000)
          const seen = late.lines.length
          late.signal('SIGCONT')
          return (await late.line(/^payout/, seen)).text === ended || undefined
        })

        const long = await payout.nextCall()
        const callsBefore = payout.paid.length
        const skipped = await eventually('both hosts skip a run', WAIT_MS_MAX, () => {
          const ofOther = skippedBy(payout.other(long.host))
          return skippedBy(long.host).find((key) => key > long.key && ofOther.includes(key))
        })
        assert.equal(payout.paid.length, callsBefore)

        long.host.signal('SIGTERM')
        await payout.other(long.host).line(/: skipped/, payout.other(long.host).lines.length)
        long.response.end()
        assert.equal(await reportOf(long.host, long.key), 'done')
        assert.equal((await long.host.ended()).code, 0)
        assert.equal((await payout.nextCall()).host, payout.other(long.host))

        assert.ok(!payout.paid.includes(skipped))
        assert.deepEqual(payout.paid, [...new Set(payout.paid)])
        for (const key of payout.paid) assert.match(key, /^payout\/[\d-]{10}T\d\d:\d\d:\d[02468]Z$/)
      })

      /** Returns when the call for a run has failed on both hosts. */
      async function duringOutage(t: TestContext, SCHEDULE: string): Promise<PayoutHosts> {
        const payout = new PayoutHosts()
        await payout.start(t, command, { SCHEDULE })
        await payout.cluster.node(1).kill()
        await eventually(
          'both hosts report a failed call',
          WAIT_MS_MAX,
          () => payout.hosts.every(({ stderr }) => stderr.includes(' has not begun: ')) || undefined,
        )
        return payout
      }

      it('makes up for a run that was due in an outage, unless the host is stopped', async (t) => {
        const due = new Date(Date.now() + START_MS_MAX)
        const key = `payout/${due.toISOString().slice(0, 19)}Z`
        const payout = await duringOutage(t, `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`)
        const [stopped, staying] = payout.hosts as [Program, Program]
        stopped.signal('SIGTERM')
        assert.equal((await stopped.ended()).code, 0)
        assert.match(await reportOf(stopped, key), /^not done/)
        await payout.cluster.node(1).start()
        assert.equal(await reportOf(staying, key), 'done')
        assert.deepEqual(payout.paid, [key])
      })

      fullTest('gives up a run in an outage when the next one is due', async (t) => {
        const payout = await duringOutage(t, EVERY_TWO_SECONDS)
        for (const host of payout.hosts) await host.line(/^payout\S+ not done/)
      })

      const faults = {
        'an error': ({ response }: Call) => void response.writeHead(500).end(),
        'a crash': ({ host }: Call) => host.signal('SIGKILL'),
      }
      for (const [fault, cause] of Object.entries(faults))
        for (const isStrict of [true, false])
          fullTest(
            `after ${fault}, ${isStrict ? 'leaves a strict run unknown' : 'repeats a run that is not strict'}`,
            async (t) => {
              const due = new Date(Date.now() + START_MS_MAX)
              const payout = new PayoutHosts()
              const SCHEDULE = `${due.getUTCSeconds()} * * * * *`
              await payout.start(t, command, { SCHEDULE, STRICT: isStrict ? '1' : '0' })
              const call = await payout.nextCall()
              assert.equal(call.key, `payout/${due.toISOString().slice(0, 19)}Z`)
              cause(call)
              assert.match(
                await reportOf(payout.other(call.host), call.key),
                isStrict ? /^unknown/ : /^done$/,
              )
              assert.equal(payout.paid.filter((key) => key === call.key).length, isStrict ? 1 : 2)
            },
          )
    })
})
