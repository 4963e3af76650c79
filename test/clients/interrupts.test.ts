// runner: full-only
/** Cancels a call, or breaks its connection, at its first message, then at its second, and so on. */
import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { Relay } from '../compatibility/guards/relay.js'
import { eventually } from '../support/harness/eventually.js'
import { CounterDatabase } from './counters.js'
import { ClientDriver, type ClientLanguage, fullScenario, STEP_MS_MAX, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

type DriverCall = Promise<unknown> & { cancel(): Promise<unknown> }
/** Arms the relay for a call that has just been made. */
type Interrupted = <C extends DriverCall>(call: C) => C

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    (error) => error.outcome ?? Promise.reject(error),
  )

/** `run` passes one call to its first argument, and checks what that call leaves. */
async function sweep(
  relay: Relay,
  run: (interrupted: Interrupted, id: string) => Promise<void>,
): Promise<void> {
  for (const fault of ['cancelled', 'broken']) {
    let step = 0
    for (let wasReached = true; wasReached; step++) {
      await run((call) => {
        relay.interruptAt(step, fault === 'cancelled' ? call.cancel : undefined)
        const disarm = () => (wasReached = relay.disarm())
        call.then(disarm, disarm)
        return call
      }, `${fault} at ${step}`)
    }
    assert.ok(step > 2)
  }
}

describe('a call that is interrupted at any step', { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase({ hasPooler: true })

  const once = (work: object) => async (client: ClientDriver, name: string, interrupted: Interrupted) => {
    const outcome = await outcomeOf(interrupted(client.call('once', { name, result: 'first', ...work })))
    const isDone = client.events.includes('working') && !('ends' in work)
    assert.notEqual(outcome, isDone ? 'not done' : 'done')
    // The process may exit or be frozen as soon as the call has returned.
    if (outcome === 'done') assert.equal((await node.other.get(name)).holderCount, 0)
    await assertFree(name)
    assert.equal(await node.other.once(name, () => 'second', { ttl: '1h' }), isDone ? 'first' : 'second')
  }
  const CALLS: Record<string, ReturnType<typeof once>> = {
    async acquire(client, name, interrupted) {
      const acquiring = interrupted(client.call('lock', { name }))
      if ((await outcomeOf(acquiring)) === 'done') await client.call('release', { token: await acquiring })
    },
    async release(client, name, interrupted) {
      await outcomeOf(interrupted(client.call('release', { token: await client.call('lock', { name }) })))
    },
    once: once({}),
    'once that does nothing': once({ ends: 'not done' }),
    async lead(client, name, interrupted) {
      let hasEnded = false
      const leading = interrupted(client.call('lead', { name, value: 'a' }))
      const ended = outcomeOf(leading).finally(() => (hasEnded = true))
      await eventually(
        'the term begins',
        STEP_MS_MAX,
        () => hasEnded || client.events.includes('term begins') || undefined,
      )
      await leading.cancel()
      await ended
    },
  }

  /** A claim that is left would stay for as long as the driver runs. */
  async function assertFree(name: string): Promise<void> {
    assert.equal((await node.has(name, 0, 0)).cooldownLeftMs, 0)
  }

  for (const [title, run] of Object.entries(CALLS))
    scenario(`leaves no claim or unknown key: ${title}`, async (language, prefix) => {
      using relay = await Relay.to(`tcp://${node.address}`)
      await using client = await ClientDriver.connect(language, new URL(relay.url).host)
      await sweep(relay, async (interrupted, id) => {
        client.events.length = 0
        await run(client, `${prefix}/${id}`, interrupted)
        // The requests of the interrupted call arrive before this one.
        await client.call('lock', { name: `${prefix}/after ${id}` })
        await assertFree(`${prefix}/${id}`)
      })
    })

  const guardSweep =
    (route: 'url' | 'poolerUrl', options = {}) =>
    async (language: ClientLanguage, name: string) => {
      // Without this option, lib/pq prepares a statement in one transaction of PgBouncer and runs it in another.
      using relay = await Relay.to(counters[route] + (language === 'Go' ? '&binary_parameters=yes' : ''))
      await using client = await ClientDriver.connect(language, node.address)
      const row = {
        ...(await counters.create(name)),
        ...options,
        url: relay.url,
        token: await client.call('lock', { name }),
      }
      // This waits for a transaction that is left open.
      const read = async () =>
        (await counters.pool.query('select n from counters where name = $1 for update', [name])).rows[0].n
      await client.call('increment', row)
      await sweep(relay, async (interrupted, id) => {
        const before = await read()
        const outcome = await outcomeOf(interrupted(client.call('increment', row)))
        const after = await read()
        if (outcome !== 'unknown')
          assert.equal(after - before, outcome === 'done' ? 1 : 0, `${outcome}, ${id}`)
        await client.call('increment', row)
        assert.equal(await read(), after + 1, id)
      })
    }

  scenario('of a guard reports the truth, and the next one commits', guardSweep('url'))
  fullScenario('of a guard does the same through PgBouncer', guardSweep('poolerUrl'))
  scenario(
    'of a fence in the transaction of the caller does the same',
    guardSweep('url', { ownTransaction: true }),
    ['Java'],
  )
})
