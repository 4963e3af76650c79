import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { AcquireRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { acquire, close, SHARED } from '../machine/commands.js'
import { HandDrivenNode, open } from '../replica/hand-driven.js'

const KEY = 7
const CALLER = {
  connection: 'one',
  principal: ANONYMOUS,
  remainingMs: Number.POSITIVE_INFINITY,
  onGone: () => undefined,
}

/** A leader whose session 1 holds `count` claims on a name. */
async function holding(count: number, data: string): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading()
  node.submit(open(KEY, 60_000))
  for (let slot = 0; slot < count; slot++)
    node.submit(acquire(1, { key: KEY, slot, seq: 1, names: ['busy'], mode: SHARED, waitMs: 0, data }))
  await node.clock.pass(100)
  return node
}

/** The responses to `count` calls: those of the first turn that has any, and all. */
async function responsesTo(
  node: HandDrivenNode,
  count: number,
  call: (service: CallTable) => Promise<unknown>,
) {
  const service = new CallTable(node.servedClients, () => 1, NO_PORTS)
  const responses: Buffer[] = []
  for (let k = 0; k < count; k++) void call(service).then((response) => responses.push(response as Buffer))
  while (responses.length === 0) await node.clock.nextTurn()
  const first = [...responses]
  await node.clock.pass(1_000)
  return { first, all: responses }
}

describe('unary calls that end together', () => {
  const waiting = (service: CallTable, slot: number): Promise<unknown> => {
    const request = { session: { id: 1, key: KEY }, slot, seq: 1, names: ['busy'] }
    return service.call('acquire', () => ({ ...AcquireRequest.decode(new Uint8Array()), ...request }), CALLER)
  }
  const ENDINGS: Record<string, (node: HandDrivenNode) => void> = {
    'the end of their session': (node) => node.submit(close(1, KEY)),
    'a stop of the node': (node) => node.servedClients.stop(),
  }
  for (const [cause, end] of Object.entries(ENDINGS))
    it(`are refused over several turns after ${cause}`, async () => {
      const node = await holding(1, '')
      const service = new CallTable(node.servedClients, () => 1, NO_PORTS)
      let ended = 0
      for (let slot = 1; slot <= 300; slot++) waiting(service, slot).catch(() => ended++)
      await node.clock.pass(1_000)
      assert.equal(ended, 0)
      end(node)
      for (let turns = 0; turns < 20; turns++) {
        const before = ended
        await node.clock.nextTurn()
        assert.ok(ended - before <= 256, `${ended - before} in one turn`)
      }
      assert.equal(ended, 300)
    })
})

describe('large responses', () => {
  it('are encoded in steps even if they need no read of the state', async () => {
    const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    const { first, all } = await responsesTo(node, 20, (service) =>
      service.call('getStatus', () => ({}), CALLER),
    )
    assert.ok(first.length <= 2, `${first.length} in one turn`)
    assert.equal(all.length, 20)
  })

  it('are made a few megabytes per turn if many calls read a name', async () => {
    const node = await holding(20, 'x'.repeat(LIMITS.dataBytesMax))
    const { first, all } = await responsesTo(node, 100, (service) =>
      service.call('getName', () => ({ name: 'busy' }), CALLER),
    )
    const bytes = Buffer.concat(first).length
    assert.ok(bytes < 5 * 1024 * 1024, `${bytes} bytes in one turn`)
    assert.equal(all.length, 100)
  })

  it('are made a few megabytes per turn if many calls renew a session with notices', async () => {
    const node = await holding(64, '')
    const note = 'n'.repeat(LIMITS.labelBytesMax)
    for (let token = 1; token <= 64; token++) {
      const notice = { kind: 'releaseRequested', token, note } as const
      node.attachments.onEvents([{ kind: 'noticed', session: 1, notice }])
    }
    const { first, all } = await responsesTo(node, 400, (service) =>
      service.call('keepAlive', () => ({ session: { id: 1, key: KEY } }), CALLER),
    )
    assert.ok(all[0]!.length > 64 * note.length)
    assert.ok(Buffer.concat(first).length < 5 * 1024 * 1024, `${first.length} in one turn`)
    assert.equal(all.length, 400)
  })
})
