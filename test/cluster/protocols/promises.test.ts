/** The table of promises by protocols: each scenario is written once, and runs for every protocol. */

import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { BreakableCluster } from '../../../scripts/cluster/breakable-cluster.js'
import { ContractClient } from '../../../scripts/cluster/protocols/contract-client.js'
import type { Endpoint } from '../../../scripts/cluster/protocols/endpoint.js'
import type { CallFailure, GrantedLock, LockClient } from '../../../scripts/cluster/protocols/lock-client.js'
import {
  type AttackProtocol,
  NATIVE,
  PROTOCOLS,
  REDIS,
  REENTRANT,
} from '../../../scripts/cluster/protocols/protocols.js'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { KEY_LIMITS } from '../../../src/protocol/key-calls.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually, within } from '../../support/harness/eventually.js'

const WITHIN_MS = 30_000
const ALLOWED = ['--allow', 'acquire,read,watch:orders/']

/** One protocol in one scenario. Its client is connected to the node that the trouble concerns. */
interface Cell {
  readonly protocol: AttackProtocol
  readonly client: LockClient
  readonly name: string
}

let network: BreakableCluster
let root: Keeper
let node = 0
let scenarios = 0
let token = ''

async function lockkeeper(...args: string[]): Promise<string> {
  const { addresses, tls } = network.cluster
  const { code, stdout, stderr } = await runCli(['--connect', addresses, '--tls', tls, ...args])
  assert.equal(code, 0, stderr)
  return stdout.trim()
}

async function setRole(...rules: string[]): Promise<void> {
  await lockkeeper('role', 'set', 'worker', ...rules)
  await network.cluster.settled()
}

function clientOf<Client extends LockClient>(
  t: TestContext,
  protocol: AttackProtocol<Client>,
  other: Partial<Endpoint> = {},
) {
  const address = protocol.addressesIn(network.cluster)[node - 1]!
  const client = protocol.connect({ address, ttlMs: 300_000, tls: network.cluster.tls, token, ...other })
  t.after(() => client.close())
  return client
}

function clientElsewhere<Client extends LockClient>(t: TestContext, protocol: AttackProtocol<Client>) {
  return clientOf(t, protocol, { address: protocol.addressesIn(network.cluster)[node % 3]! })
}

/** Prepares every cell, causes the trouble once, and checks each cell in a test of its own. */
function scenario<State>(
  title: string,
  steps: {
    readonly atLeader?: boolean
    prepare(cell: Cell, t: TestContext): Promise<State>
    trouble(t: TestContext, states: State[]): Promise<unknown>
    check(state: State, cell: Cell, t: TestContext): Promise<unknown>
  },
): void {
  it(title, { concurrency: true }, async (t) => {
    const { id } = await network.cluster.settled()
    node = steps.atLeader ? id : network.cluster.others(id)[0]!.id
    scenarios++
    const cells = [...PROTOCOLS, REENTRANT].map((protocol) => ({
      protocol,
      client: clientOf(t, protocol),
      name: `orders/${scenarios}-${protocol.name}`,
    }))
    const states = await Promise.all(cells.map((cell) => steps.prepare(cell, t)))
    await steps.trouble(t, states)
    const check = async (cell: Cell, k: number) =>
      void (await within('the check ends', 2 * WITHIN_MS, steps.check(states[k]!, cell, t)))
    await Promise.all(cells.map((cell, k) => t.test(cell.protocol.name, () => check(cell, k))))
  })
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    ({ code, message }: CallFailure) => `${code} ${message}`,
  )
}

async function claimsOn(name: string): Promise<number> {
  const { holders, waiters } = await root.get(name)
  return holders.length + waiters.length
}

const hold = ({ client, name }: Cell) => client.take(name)

async function waitBehindHolder({ protocol, client, name }: Cell) {
  const holder = await root.lock(name)
  const outcome = outcomeOf(client.wait(name))
  if (protocol === REDIS || protocol === REENTRANT) await sleep(300)
  else await eventually('the client waits', WITHIN_MS, async () => (await claimsOn(name)) === 2 || undefined)
  return { holder, outcome }
}

async function extendAndRelease(holding: GrantedLock, { name }: Cell): Promise<void> {
  for (let k = 0; k < 5; k++) assert.equal(await outcomeOf(holding.extend()), 'done')
  await release(holding, name)
}

async function release(holding: GrantedLock, name: string): Promise<void> {
  assert.equal(await outcomeOf(holding.release()), 'done')
  assert.equal(await claimsOn(name), 0)
}

/** Redis and etcd have no such calls, so a native client makes them next to their keys. */
async function sessionOf({ protocol, client }: Cell, t: TestContext) {
  const own = client instanceof ContractClient ? (protocol as typeof NATIVE) : NATIVE
  const caller = clientOf(t, own)
  const { session } = await caller.call('openSession', { ttlMs: 300_000 })
  const survivor = clientElsewhere(t, own)
  return { caller, survivor, session }
}

async function killNode(t: TestContext): Promise<void> {
  const killed = network.cluster.node(node)
  t.after(() => killed.start())
  await killed.kill()
}

/** Opens watches until a new connection gets not even one. */
async function fillNode(t: TestContext): Promise<void> {
  for (let accepted = 1_000, connections = 0; accepted > 0; connections++) {
    assert.ok(connections < 1_000, 'the node accepts any number of watches')
    const client = clientOf(t, NATIVE)
    const watch = (k: number) =>
      new Promise<boolean>((resolve) =>
        client.watch(`orders/idle-${k}`, () => resolve(true)).catch(() => resolve(false)),
      )
    accepted = (await Promise.all(Array.from({ length: accepted }, (_, k) => watch(k)))).filter(
      Boolean,
    ).length
  }
}

describe('through every protocol', () => {
  before(async () => {
    // A gateway with little memory is soon full.
    process.env.NODE_OPTIONS = '--max-old-space-size=384'
    network = await BreakableCluster.start({ hasRedis: true, isSecure: true })
    await setRole(...ALLOWED)
    await lockkeeper('user', 'set', 'worker', '--role', 'worker')
    token = await lockkeeper('token', 'create', 'worker')
    await lockkeeper('auth', 'enable')
    root = await connect(network.cluster.addresses, { tls: network.cluster.tls, ttlMs: 120_000 })
  })
  after(async () => {
    await root?.close()
    await network?.[Symbol.asyncDispose]()
  })

  scenario('a waiter outlasts a change of the policy, and is granted only after the release', {
    prepare: waitBehindHolder,
    trouble: () => setRole(...ALLOWED, '--limit', 'sessions=9999'),
    check: async ({ holder, outcome }) => {
      assert.equal(await Promise.race([outcome, sleep(300, 'waits')]), 'waits')
      await holder.release()
      assert.equal(await outcome, 'done')
    },
  })

  scenario('a holder extends and releases beyond its rate', {
    prepare: hold,
    trouble: (t) => {
      t.after(() => setRole(...ALLOWED))
      return setRole(...ALLOWED, '--limit', 'requests=1')
    },
    check: async (holding, cell) => {
      const more = await Promise.all(
        [1, 2, 3, 4].map((k) => outcomeOf(cell.client.take(`${cell.name}-${k}`))),
      )
      assert.match(more.join(), /BUSY|LIMIT/)
      await extendAndRelease(holding, cell)
    },
  })

  scenario('a holder extends and releases on a node that others have filled', {
    prepare: hold,
    trouble: fillNode,
    check: extendAndRelease,
  })

  scenario('a holder that has lost its permission can release, and take nothing', {
    prepare: hold,
    trouble: (t) => {
      t.after(() => setRole(...ALLOWED))
      return setRole('--allow', 'acquire:invoices/')
    },
    check: async (holding, { client, name }) => {
      await release(holding, name)
      assert.match(await outcomeOf(client.take(name)), /^PERMISSION_DENIED/)
    },
  })

  scenario('a waiter whose connection breaks leaves nothing behind', {
    prepare: async (cell, t) => {
      const proxy = await TcpProxy.listen(cell.protocol.addressesIn(network.cluster)[node - 1])
      t.after(() => proxy[Symbol.asyncDispose]())
      // In our own protocols, the request can be repeated elsewhere, so it keeps its place until its session ends.
      const ttlMs = cell.client instanceof ContractClient ? 4_000 : 300_000
      const client = clientOf(t, cell.protocol, { address: proxy.address, ttlMs })
      return { proxy, ...(await waitBehindHolder({ ...cell, client })) }
    },
    trouble: async (_, states) => {
      for (const { proxy } of states) proxy.refuse()
    },
    check: async ({ holder, outcome }, { name }) => {
      assert.match(await outcome, /^DISCONNECTED/)
      await eventually('the waiter is gone', WITHIN_MS, async () => (await claimsOn(name)) === 1 || undefined)
      await holder.release()
      assert.equal(await claimsOn(name), 0)
    },
  })

  scenario('taking whichever is free skips held names, and is not done twice when its node is killed', {
    prepare: async (cell, t) => {
      const { caller, survivor, session } = await sessionOf(cell, t)
      const names = ['', '-a', '-b', '-c'].map((suffix) => cell.name + suffix)
      await hold(cell)
      const request = { session, seq: 1, names, count: 2 }
      const { grants } = await caller.call('acquireAny', request)
      return { survivor, request, grants }
    },
    trouble: killNode,
    check: async ({ survivor, request, grants }) => {
      assert.deepEqual(await survivor.call('acquireAny', request), { grants })
      assert.deepEqual(
        grants.map(({ index }) => index),
        [1, 2],
      )
      const forbidden = { ...request, seq: 2, names: [...request.names, 'invoices/1'] }
      assert.match(await outcomeOf(survivor.call('acquireAny', forbidden)), /^PERMISSION_DENIED/)
      assert.deepEqual(await Promise.all(request.names.map(claimsOn)), [1, 1, 1, 0])
    },
  })

  scenario('a resize needs its permission, leaves locks alone, and admits a waiter after a node is killed', {
    prepare: async (cell, t) => {
      const { caller, survivor, session } = await sessionOf(cell, t)
      const request = { session, seq: 1, name: `${cell.name}-pool`, capacity: 2 }
      const pool = root.semaphore(request.name, { capacity: 1 })
      await Promise.all([hold(cell), pool.acquire()])
      assert.match(await outcomeOf(caller.call('resize', request)), /^PERMISSION_DENIED/)
      return { survivor, request, waiting: pool.acquire() }
    },
    trouble: async (t) => {
      await setRole(...ALLOWED, '--allow', 'force:orders/')
      await killNode(t)
      t.after(() => setRole(...ALLOWED))
    },
    check: async ({ survivor, request, waiting }, { name }) => {
      assert.match(
        await outcomeOf(survivor.call('resize', { ...request, seq: 2, name })),
        /^CONFLICT.*as a lock/,
      )
      await survivor.call('resize', { ...request, seq: 3 })
      assert.deepEqual((await waiting).permitNumbers, [1])
      assert.equal(await claimsOn(name), 1)
    },
  })

  scenario('a release wakes a subscriber at another node', {
    prepare: async (cell, t) => ({
      holding: await hold(cell),
      outcome: outcomeOf(clientElsewhere(t, REENTRANT).wait(cell.name)),
    }),
    trouble: () => sleep(300),
    check: async ({ holding, outcome }) => {
      assert.equal(await Promise.race([outcome, sleep(0, 'waits')]), 'waits')
      await holding.release()
      assert.equal(await outcome, 'done')
    },
  })

  scenario('SCAN lists the held names that its user may read, after their node is killed', {
    prepare: async ({ client, name }) => {
      await client.take(`${name}-held`)
      await (await client.take(`${name}-released`)).release()
      await root.lock(`secret/${name}-held`)
    },
    trouble: killNode,
    check: async (_, { name }, t) => {
      assert.deepEqual(await clientElsewhere(t, REENTRANT).read(`*${name}-*`), [`${name}-held`])
    },
  })

  scenario('a paused node frees no later hold, and takes no lock for a client without a session', {
    prepare: async (cell, t) => {
      const taker = clientOf(t, cell.protocol)
      await taker.take(`${cell.name}-early`)
      return { ...cell, taker, holding: await hold(cell), outcomes: [] as Promise<string>[] }
    },
    trouble: async (t, states) => {
      const operator = clientOf(t, NATIVE, {
        address: NATIVE.addressesIn(network.cluster)[node % 3],
        token: undefined,
      })
      const { session } = await operator.call('openSession', { ttlMs: 300_000 })
      const coreAndGateway = -network.cluster.node(node).pid!
      process.kill(coreAndGateway, 'SIGSTOP')
      try {
        for (const [slot, { protocol, name, taker, holding, outcomes }] of states.entries()) {
          await operator.call('forceRelease', { session, slot, seq: 1, name })
          outcomes.push(outcomeOf(holding.release()), outcomeOf(taker.take(`${name}-late`)))
          await clientElsewhere(t, protocol).take(name)
        }
        await sleep(KEY_LIMITS.writeMsMax)
      } finally {
        process.kill(coreAndGateway, 'SIGCONT')
      }
    },
    check: async ({ outcomes, client, name, protocol }, _, t) => {
      const [, taken] = await Promise.all(outcomes)
      assert.equal(await claimsOn(name), 1)
      if (client instanceof ContractClient) return
      assert.match(taken, /leader/)
      assert.equal(await claimsOn(`${name}-late`), 0)
      // Until the node has read all that waited, it can't tell a new write from an old one.
      const takes = () => outcomeOf(clientOf(t, protocol).take(`${name}-again`))
      await eventually(
        'the node takes writes again',
        20_000,
        async () => (await takes()) === 'done' || undefined,
      )
    },
  })

  for (const atLeader of [false, true]) {
    const role = atLeader ? 'leader' : 'follower'

    scenario(
      `a ${role} that is cut off from the majority ends waiting calls, and answers no read or renewal`,
      {
        atLeader,
        prepare: async (cell, t) => {
          const [name, reader] = [`${cell.name}-read`, clientOf(t, cell.protocol)]
          const holding = await clientOf(t, cell.protocol).take(name)
          const read = () => reader.read(name, [name])
          await read()
          return { read, holding, ...(await waitBehindHolder(cell)) }
        },
        trouble: async (t) => {
          t.after(() => network.heal())
          network.isolate(node)
        },
        check: async ({ read, holding, outcome }) => {
          for (const ending of await Promise.all([outcomeOf(read()), outcomeOf(holding.extend()), outcome]))
            assert.match(ending, /leader|timed out|cannot serve/i)
        },
      },
    )

    scenario(`an orderly stop of a ${role} completes the requests in progress`, {
      atLeader,
      prepare: async (cell) => ({ ...cell, holding: await hold(cell), outcomes: [] as Promise<string>[] }),
      trouble: async (t, states) => {
        const stopping = network.cluster.node(node)
        t.after(() => stopping.start())
        // The requests can't be committed before the node has begun to stop.
        network.isolate(node)
        for (const { client, name, holding, outcomes } of states)
          outcomes.push(outcomeOf(holding.release()), outcomeOf(client.take(`${name}-next`)))
        await sleep(300)
        await Promise.all([stopping.stop(), sleep(100).then(() => network.heal())])
      },
      check: async ({ outcomes, name }) => {
        assert.deepEqual(await Promise.all(outcomes), ['done', 'done'])
        assert.deepEqual([await claimsOn(name), await claimsOn(`${name}-next`)], [0, 1])
      },
    })
  }
})
