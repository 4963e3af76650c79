// runner: full-only
/** Each client is given only a tunnel to the cluster 'local'. Its node advertises an address that the test can point anywhere. */
import assert from 'node:assert/strict'
import { after, before, describe } from 'node:test'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { RefusalCode, SessionEnded } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { eventually } from '../support/harness/eventually.js'
import { ClientDriver, type ClientLanguage, fullScenario, STEP_MS_MAX, scenario } from './driver.js'
import { EditingRelay, type RelayEdits } from './editing-relay.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

const SHORT_TTL_MS = 5_000
/** No session with this TTL expires during a test. */
const LONG_TTL_MS = 5 * STEP_MS_MAX
const CONNECT_TIMEOUT_MS = 5_000
const NAMES_DEV = /(?=.*'dev').*answers at this address, which was learned from the cluster 'local'/
const NAMES_TWIN =
  /another cluster with the id 'local' answers at this learned address \(founding id \d+, not \d+\)/

/** A client that holds a lock through a tunnel of its own. */
async function tunnelled(language: ClientLanguage, name: string, target: string, ttlMs: number) {
  const tunnel = await TcpProxy.listen(target)
  const options = { ttlMs, connectTimeoutMs: CONNECT_TIMEOUT_MS, lazy: true }
  const client = await ClientDriver.connect(language, tunnel.address, options)
  const dispose = () => client[Symbol.asyncDispose]().finally(() => tunnel[Symbol.asyncDispose]())
  try {
    return { client, tunnel, token: await lockSoon(client, name), [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}

/** The short timeout may pass before a session is open, on a busy machine or just after an outage. */
function lockSoon(client: ClientDriver, name: string): Promise<number> {
  return eventually(`${name} is granted`, STEP_MS_MAX, () =>
    client.call('lock', { name }).catch((error) => {
      assert.equal(error.kind, 'unavailable', error)
      return undefined
    }),
  )
}

describe('at an address that it has only learned, every client', { skip: NO_TOOLS }, () => {
  const node = new ProxiedNode()
  let dev: LocalCluster
  /** It has the same id as the client's cluster. */
  let twin: LocalCluster
  before(async () => {
    ;[dev, twin] = await Promise.all([
      LocalCluster.start({ nodes: 1, clusterId: 'dev' }),
      LocalCluster.start({ nodes: 1 }),
    ])
  })
  after(() => Promise.all([dev?.stop(), twin?.stop()]))

  /** During the scenarios that `declare` adds, the learned address leads to `target`. */
  function finding(
    what: string,
    target: () => string,
    edits: RelayEdits,
    declare: (relay: () => EditingRelay) => void,
  ): void {
    describe(`that finds ${what}`, () => {
      let relay: EditingRelay
      before(async () => {
        relay = await EditingRelay.listen(target(), edits)
        node.nowhere.target = relay.address
        node.nowhere.heal()
      })
      after(() => {
        node.nowhere.refuse()
        relay[Symbol.dispose]()
      })
      declare(() => relay)
    })
  }

  const keepsItsSession = (message: RegExp) => async (language: ClientLanguage, name: string) => {
    await using held = await tunnelled(language, name, node.address, LONG_TTL_MS)
    const { client, tunnel, token } = held
    tunnel.refuse()
    await assert.rejects(client.call('leader', { name }), { message })
    assert.equal(await client.call('state', { token }), 'held')
    tunnel.heal()
    assert.equal(await client.call('release', { token }), 'released')
  }

  const opensNoSession =
    (message: RegExp, target = () => node.address) =>
    async (language: ClientLanguage, name: string) => {
      const taken = `${name}/taken`
      await using _ = await node.other.lock(taken)
      await using held = await tunnelled(language, name, target(), SHORT_TTL_MS)
      const { client, tunnel } = held
      void client.call('observe', { name: taken })
      await client.event(/^leader/)
      tunnel.refuse()
      await client.event(/^lost/)
      const error = { kind: 'unavailable', outcome: 'not done', message }
      await assert.rejects(client.call('lock', { name: taken, try: true }), error)
      tunnel.heal()
      await lockSoon(client, `${name}/next`)
      await assert.rejects(client.call('lock', { name: taken, try: true }), { kind: 'timeout' })
      assert.ok(!client.events.includes('leader none'))
    }

  async function losesItsSession(language: ClientLanguage, name: string): Promise<void> {
    await using held = await tunnelled(language, name, node.address, LONG_TTL_MS)
    held.tunnel.refuse()
    await held.client.event(/^lost/)
  }

  finding(
    'another cluster with the same id',
    () => twin.addresses,
    {},
    () => {
      scenario('keeps its session, and reads nothing there', keepsItsSession(NAMES_TWIN))
      scenario('opens its next session only in its own cluster', opensNoSession(NAMES_TWIN))
      fullScenario('remembers the founding when a later topology has none', async (language, name) => {
        let topologies = 0
        using relay = await EditingRelay.listen(node.address, {
          edit(topology, response) {
            topologies++
            if (response) response.topology = { ...topology, foundingId: undefined }
          },
        })
        await opensNoSession(NAMES_TWIN, () => relay.address)(language, name)
        assert.ok(topologies > 0)
      })
    },
  )

  finding(
    'a cluster with another id',
    () => dev.addresses,
    {},
    () => {
      fullScenario('keeps its session, and reads nothing there', keepsItsSession(NAMES_DEV))
      fullScenario('opens its next session only in its own cluster', opensNoSession(NAMES_DEV))
      fullScenario('goes there once a given address has led to that cluster', async (language, name) => {
        await using held = await tunnelled(language, name, node.address, SHORT_TTL_MS)
        const { client, tunnel } = held
        tunnel.refuse()
        await client.event(/^lost/)
        tunnel.target = dev.addresses
        tunnel.heal()
        const token = await lockSoon(client, name)
        tunnel.refuse()
        assert.equal(await client.call('release', { token }), 'released')
      })
      fullScenario('accepts that cluster if the user has given the address too', async (language, name) => {
        await using tunnel = await TcpProxy.listen(node.address)
        await using given = await TcpProxy.listen(dev.addresses)
        given.refuse()
        using relay = await EditingRelay.listen(node.address, {
          edit(topology) {
            topology.members[0]!.clientAddress = given.address
          },
        })
        tunnel.target = relay.address
        await using client = await ClientDriver.connect(language, `${tunnel.address},${given.address}`, {
          ttlMs: SHORT_TTL_MS,
        })
        await client.call('lock', { name })
        tunnel.refuse()
        await client.event(/^lost/)
        given.heal()
        await client.call('lock', { name })
      })
    },
  )

  const endsSessions: RelayEdits = {
    edit(topology, response) {
      topology.foundingId = 8
      if (response) response.sessionEnded = SessionEnded.decode(Buffer.alloc(0))
    },
  }
  finding(
    'another cluster that has a session with its id and key',
    () => node.address,
    endsSessions,
    () => {
      fullScenario('believes nothing on that stream', keepsItsSession(NAMES_TWIN))
    },
  )

  finding(
    'a refusal, and no status',
    () => twin.addresses,
    { refusals: { GetStatus: RefusalCode.BUSY } },
    () => {
      fullScenario('keeps its session', keepsItsSession(/the relay refuses/))
    },
  )

  const denied = { refusals: { GetStatus: RefusalCode.PERMISSION_DENIED } }
  finding(
    'a refusal, and may not ask for the status',
    () => twin.addresses,
    denied,
    (relay) => {
      fullScenario('keeps its session', async (language, name) => {
        await using held = await tunnelled(language, name, node.address, LONG_TTL_MS)
        const { client, tunnel, token } = held
        const hellos = () => relay().methods.filter((method) => method === 'Attach').length
        const before = hellos()
        tunnel.refuse()
        // The four clients share the relay, and one that believes the refusal sends a single hello.
        await eventually('they have tried there again', 30_000, () => hellos() > before + 12 || undefined)
        tunnel.heal()
        assert.equal(await client.call('release', { token }), 'released')
      })
    },
  )

  const expired = { refusals: { Attach: RefusalCode.SESSION_EXPIRED } }
  finding(
    'a refusal of its own cluster',
    () => node.address,
    expired,
    () => {
      fullScenario('believes the refusal', losesItsSession)
    },
  )

  const withoutFounding: RelayEdits = {
    edit(topology) {
      topology.foundingId = undefined
    },
  }
  finding(
    'a node that names no founding',
    () => node.address,
    withoutFounding,
    (relay) => {
      fullScenario('resumes its session there, without asking for the status', async (language, name) => {
        await using held = await tunnelled(language, name, node.address, LONG_TTL_MS)
        held.tunnel.refuse()
        assert.equal(await held.client.call('release', { token: held.token }), 'released')
        assert.equal(await held.client.call('leader', { name }), 'none')
        assert.ok(!relay().methods.includes('GetStatus'))
      })
      fullScenario('opens its next session there', async (language, name) => {
        await using held = await tunnelled(language, name, node.address, SHORT_TTL_MS)
        held.client.signal('SIGSTOP')
        await node.has(name, 0, 0)
        held.tunnel.refuse()
        held.client.signal('SIGCONT')
        await held.client.event(/^lost/)
        await lockSoon(held.client, name)
        await node.has(name, 1, 0)
      })
    },
  )
})
