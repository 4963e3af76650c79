// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { AccessPolicy, ListMembersResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { atExpiry } from '../../../src/service/access/authentication.js'
import type { ConnectedClient } from '../../../src/service/access/caller.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import type { AttachedStream } from '../../../src/service/stream/attached-stream.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { HandDrivenNode, open } from '../replica/hand-driven.js'
import { deliver } from './stream-by-hand.js'

const TURNS = 20
const BUSY_CONNECTION = {}
const session = { id: 1, key: 7 }
const CLIENT: ConnectedClient = {
  connection: BUSY_CONNECTION,
  principal: ANONYMOUS,
  remainingMs: Number.POSITIVE_INFINITY,
  onGone: () => undefined,
}

const crowd = (queue: 'workQueue' | 'replyQueue' | 'readQueue') => (node: HandDrivenNode) => {
  for (let owner = 0; owner < 100 * TURNS; owner++) node.servedClients.context[queue].add(owner, () => true)
}
const DELAYS: Readonly<Record<string, (node: HandDrivenNode) => void>> = {
  'the log': (node) => {
    node.diskStalled = true
  },
  'the work queue': crowd('workQueue'),
  'the reply queue': crowd('replyQueue'),
  'the read queue': crowd('readQueue'),
}

/** `connection` stands for all that the port keeps of a call. Returns how to end the call. */
type Start = (node: HandDrivenNode, connection: object) => () => void

const serviceOf = (node: HandDrivenNode): CallTable => new CallTable(node.servedClients, () => 9, NO_PORTS)

function unary(call: (node: HandDrivenNode, client: ConnectedClient) => Promise<unknown>): Start {
  return (node, connection) => {
    const actions: (() => void)[] = []
    const onGone = (action: () => void): void => void actions.push(action)
    const client = { connection, principal: ANONYMOUS, remainingMs: Number.POSITIVE_INFINITY, onGone }
    call(node, client).catch(() => undefined)
    return () => {
      for (const action of actions) action()
    }
  }
}

const CALLS: Readonly<Record<string, Start>> = {
  'a renewal': unary((node, client) => serviceOf(node).call('keepAlive', () => ({ session }), client)),
  'a read': unary((node, client) => serviceOf(node).call('getAccessPolicy', () => ({}), client)),
  'a status': unary((node, client) => serviceOf(node).call('getStatus', () => ({}), client)),
  'a change of the policy': unary((node, client) =>
    serviceOf(node).call('setAccessPolicy', () => ({ ifRevision: 0, policy: undefined }), client),
  ),
}

async function nodeWithSession(): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
  node.submit(open(session.key))
  await node.clock.pass(10)
  return node
}

async function passTurns({ clock }: HandDrivenNode): Promise<void> {
  for (let k = 0; k < TURNS; k++) await clock.nextTurn()
}

async function assertReleased(node: HandDrivenNode, start: Start): Promise<void> {
  const startAndEnd = async (): Promise<WeakRef<object>> => {
    const connection = {}
    const end = start(node, connection)
    await passTurns(node)
    end()
    return new WeakRef(connection)
  }
  const connection = await startAndEnd()
  await passTurns(node)
  heapBytes()
  assert.equal(connection.deref(), undefined)
  assert.ok(node.isAlive)
}

for (const [delay, cause] of Object.entries(DELAYS))
  describe(`while ${delay} is behind, a node does not keep`, () => {
    for (const [what, start] of Object.entries(CALLS))
      it(`the call of ${what} after its client has left`, async () => {
        const node = await nodeWithSession()
        cause(node)
        await assertReleased(node, start)
      })
  })

/** Later steps of `BUSY_CONNECTION` wait forever. */
function occupyConnection(node: HandDrivenNode): void {
  const { workQueue, replyQueue } = node.servedClients.context
  for (const queue of [workQueue, replyQueue]) queue.add(BUSY_CONNECTION, () => true)
}

/** On `BUSY_CONNECTION`. `call` becomes the stream of the client. */
function streamWithHello({ servedClients }: HandDrivenNode, call: object): AttachedStream {
  const ignore = (): void => undefined
  const client = { principal: ANONYMOUS, send: ignore, end: ignore }
  const stream = servedClients.attach(Object.assign(call, client, { connection: BUSY_CONNECTION }))
  const hello = { session, ttlMs: 0, label: '', clusterId: '' }
  deliver(stream, { hello, requests: [] })
  return stream
}

for (const [what, delay] of [
  ['the log', DELAYS['the log']!],
  ['other steps of its connection', occupyConnection],
] as const)
  it(`a closed stream is not kept by its hello, which waits for ${what}`, async () => {
    const node = await nodeWithSession()
    delay(node)
    await assertReleased(node, (_, connection) => {
      const stream = streamWithHello(node, connection)
      return () => stream.onClosed()
    })
  })

it('a closed stream is not kept by its welcome, which waits for other steps of its connection', async () => {
  const node = await nodeWithSession()
  await assertReleased(node, (_, connection) => {
    const stream = streamWithHello(node, connection)
    occupyConnection(node)
    return () => stream.onClosed()
  })
})

it('a closed stream is not kept by the expiry of its token', async () => {
  const node = await nodeWithSession()
  occupyConnection(node)
  await assertReleased(node, ({ servedClients }, connection) =>
    atExpiry(servedClients.context, BUSY_CONNECTION, ['jwt', 'anna', [], 0], {
      end: () => assert.fail(`${connection}`),
    }),
  )
})

it('diagnostics are refused while the last ones wait to be encoded', async () => {
  const node = await nodeWithSession()
  const diagnose = async () => ({ cpuProfile: '', config: '', metrics: '', log: '' })
  const service = new CallTable(node.servedClients, () => 9, NO_PORTS, diagnose)
  const call = () => service.call('getDiagnostics', () => ({ nodeId: 0, profileMs: 0 }), CLIENT)
  const other = node.servedClients.context.readQueue.add(BUSY_CONNECTION, () => true)
  const first = call()
  await passTurns(node)
  const refused = assert.rejects(call(), { code: 'BUSY' })
  await passTurns(node)
  other.cancel()
  await passTurns(node)
  await Promise.all([first, refused])
})

it('calls that wait to list the members keep only the list that was asked for last', async () => {
  const node = await nodeWithSession()
  const { leaderRequests, readQueue } = node.servedClients.context
  const lists: WeakRef<object>[] = []
  let arrive = (): void => undefined
  const ask = leaderRequests.ask.bind(leaderRequests)
  leaderRequests.ask = async (request, kind) => {
    const reply = await ask(request, kind)
    if ('members' in reply) lists.push(new WeakRef(reply.members))
    // The first list arrives last.
    if (lists.length === 1)
      await new Promise<void>((resolve) => {
        arrive = resolve
      })
    return reply
  }
  const other = readQueue.add(BUSY_CONNECTION, () => true)
  const service = serviceOf(node)
  const calls = Array.from({ length: 5 }, () => service.call('listMembers', () => ({}), CLIENT))
  await passTurns(node)
  arrive()
  await passTurns(node)
  heapBytes()
  assert.deepEqual(
    lists.map((list) => list.deref() !== undefined),
    [false, false, false, false, true],
  )
  other.cancel()
  await passTurns(node)
  for (const response of await Promise.all(calls))
    assert.equal(ListMembersResponse.decode(response).members.length, 1)
})

const REQUESTS = {
  setAccessPolicy: { ifRevision: 0, policy: AccessPolicy.decode(new Uint8Array()) },
  listNames: { prefix: '', after: '', pageSize: 0 },
} as const

for (const method of ['setAccessPolicy', 'listNames'] as const)
  it(`a call of ${method} that stays open after its response does not keep what it has worked on`, async () => {
    const node = await nodeWithSession()
    const listeners: unknown[] = []
    const onGone = (action: () => void): void => void listeners.push(action)
    let response: Promise<Buffer> | undefined
    await assertReleased(node, (_, connection) => {
      const client = { connection, principal: ANONYMOUS, remainingMs: Number.POSITIVE_INFINITY, onGone }
      response = serviceOf(node).call(method, () => Object.assign(connection, REQUESTS[method]), client)
      return () => undefined
    })
    await response
    assert.ok(listeners.length > 0)
  })
