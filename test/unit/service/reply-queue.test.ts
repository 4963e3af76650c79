import assert from 'node:assert/strict'
import { beforeEach, describe, it } from 'node:test'
import { atExpiry } from '../../../src/service/access/authentication.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { queuedTimer } from '../../../src/service/requests/queued-timer.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { HandDrivenNode, open } from '../replica/hand-driven.js'

const TURNS = 20
const session = { id: 1, key: 7 }
const ignore = (): void => undefined

describe('while thousands of other connections have requests waiting', () => {
  let node: HandDrivenNode

  beforeEach(async () => {
    // One step in each turn.
    node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    node.submit(open(session.key))
    await node.clock.pass(10)
    for (let owner = 0; owner < 100 * TURNS; owner++)
      node.servedClients.context.workQueue.add(owner, () => true)
  })

  async function passTurns(): Promise<void> {
    for (let k = 0; k < TURNS; k++) await node.clock.nextTurn()
  }

  it('a timer of a call runs, after the replies of its connection that were due before', async () => {
    const { context } = node.servedClients
    const reply = context.replyQueue.add('a', () => true)
    let hasRun = false
    queuedTimer(context, 'a', 0, () => {
      hasRun = true
    })
    await passTurns()
    assert.ok(!hasRun)
    reply.cancel()
    await passTurns()
    assert.ok(hasRun)
  })

  it('a stream is halted as soon as its token expires, and ended in its step', async () => {
    const { context } = node.servedClients
    const reply = context.replyQueue.add('a', () => true)
    const events: string[] = []
    atExpiry(context, 'a', ['jwt', 'anna', [], 0], {
      halt: () => events.push('halted'),
      end: ({ code }) => events.push(code),
    })
    await passTurns()
    assert.deepEqual(events, ['halted'])
    reply.cancel()
    await passTurns()
    assert.deepEqual(events, ['halted', 'UNAUTHENTICATED'])
  })

  it('a unary renewal is answered', async () => {
    const client = {
      connection: 'a',
      principal: ANONYMOUS,
      remainingMs: Number.POSITIVE_INFINITY,
      onGone: ignore,
    }
    let isAnswered = false
    void new CallTable(node.servedClients, () => 9, NO_PORTS)
      .call('keepAlive', () => ({ session }), client)
      .then(() => {
        isAnswered = true
      })
    await passTurns()
    assert.ok(isAnswered)
  })
})
