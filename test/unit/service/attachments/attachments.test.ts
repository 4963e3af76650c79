import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { CommandReply } from '../../../../src/machine/commands/command.js'
import { Machine } from '../../../../src/machine/machine.js'
import { Attachments } from '../../../../src/service/attachments/attachments.js'
import { SessionStreams } from '../../../../src/service/stream/session-streams.js'
import { largestMapIn } from '../../collections/largest-map.js'
import { acquire, release } from '../../machine/commands.js'
import { HandDrivenNode, open } from '../../replica/hand-driven.js'

const GRANTED = { kind: 'granted', claim: 5, token: 9 } as const
const DECIDED = { kind: 'decided', claim: 5, outcome: GRANTED } as const

describe('attachments', () => {
  it('notify each listener of a claim once', () => {
    const attachments = new Attachments(0)
    const events: string[] = []
    attachments.onDecided(5, ({ kind }) => events.push(`a ${kind}`))
    attachments.onDecided(5, ({ kind }) => events.push(`b ${kind}`))
    attachments.onDecided(6, ({ kind }) => events.push(`another ${kind}`))
    attachments.onEvents([DECIDED])
    attachments.onEvents([DECIDED])
    assert.deepEqual(events, ['a granted', 'b granted'])
  })

  it('count the memory of each copy of a waiting request', () => {
    const attachments = new Attachments(0)
    const remove = attachments.onDecided(5, () => undefined)
    const one = attachments.heldBytes
    attachments.onDecided(5, () => undefined)
    assert.equal(attachments.heldBytes, 2 * one)
    attachments.onEvents([DECIDED])
    remove()
    assert.equal(attachments.heldBytes, 0)
  })

  it('keep waiting requests in small Maps, because a large one is rehashed in one turn', () => {
    const attachments = new Attachments(0)
    const largest = largestMapIn(() => {
      for (let claim = 1; claim <= 10_000; claim++) attachments.onDecided(claim, () => undefined)
    })
    assert.ok(largest <= 512, `${largest} entries`)
  })

  it('and all that an entry reads by session or by user are in small Maps, because clients can make a large one slow', () => {
    const [attachments, streams, machine] = [new Attachments(0), new SessionStreams(0), new Machine()]
    const largest = largestMapIn(() => {
      for (let session = 1; session <= 2_000; session++) {
        const principal = { name: `user ${session}`, roles: [] }
        const opening = { op: 'openSession', key: session, ttlMs: 1_000, label: '', principal } as const
        machine.apply({ at: 1, commands: [opening] })
        streams.add(session, { refuse: () => undefined })
        const notice = { kind: 'releaseRequested', token: session, note: '' } as const
        attachments.onEvents([session, 1].map((session) => ({ kind: 'noticed', session, notice })))
      }
    })
    assert.equal(machine.sessions.size, 2_000)
    assert.ok(largest <= 512, `${largest} entries`)
  })

  it('count the memory of waiting requests until they are notified or removed', () => {
    const attachments = new Attachments(0)
    const remove = attachments.onDecided(5, () => undefined)
    attachments.onDecided(6, () => undefined)
    const two = attachments.heldBytes
    attachments.onEvents([DECIDED])
    assert.equal(attachments.heldBytes, two / 2)
    attachments.onDecided(7, () => undefined)()
    remove()
    assert.equal(attachments.heldBytes, two / 2)
  })

  it('do not notify removed listeners, even if one is removed while another is notified', () => {
    const attachments = new Attachments(0)
    const events: string[] = []
    const remove = attachments.onDecided(5, () => events.push('removed before'))
    attachments.onDecided(5, () => {
      events.push('a')
      removeB()
    })
    const removeB = attachments.onDecided(5, () => events.push('b'))
    remove()
    attachments.onEvents([DECIDED])
    assert.deepEqual(events, ['a'])
  })

  it('keep a new listener when an old one of the same key is removed late', () => {
    const attachments = new Attachments(0)
    const events: string[] = []
    const remove = attachments.onDecided(5, () => events.push('first'))
    attachments.onEvents([DECIDED])
    attachments.onDecided(5, () => events.push('second'))
    remove()
    attachments.onEvents([DECIDED])
    assert.deepEqual(events, ['first', 'second'])
  })

  /** The events that a stream of this session gets. */
  function streamOf(session: number) {
    const [attachments, streams] = [new Attachments(0), new SessionStreams(0)]
    const events: string[] = []
    const stream = {
      onNotice: ({ kind, token }) => events.push(`${kind} ${token}`),
      onSessionEnded: (reason) => events.push(reason),
    }
    attachments.onEachSessionEvent((event) => streams.onEvent(event))
    streams.add(session, stream)
    return { attachments, events, remove: () => streams.remove(session, stream) }
  }

  it('pass on each notice to a session until its stream is removed', () => {
    const { attachments, events, remove } = streamOf(1)
    const noticed = (session: number, kind: 'lost' | 'releaseRequested', token: number) => {
      attachments.onEvents([{ kind: 'noticed', session, notice: { kind, token, note: '' } }])
    }
    noticed(1, 'releaseRequested', 5)
    noticed(2, 'releaseRequested', 6)
    noticed(1, 'lost', 5)
    remove()
    noticed(1, 'lost', 7)
    assert.deepEqual(events, ['releaseRequested 5', 'lost 5'])
  })

  it('distinguish claims and sessions with the same id', () => {
    const { attachments, events } = streamOf(5)
    attachments.onEvents([DECIDED])
    assert.deepEqual(events, [])
    attachments.onEvents([{ kind: 'sessionEnded', session: 5, reason: 'expired', lateMs: 0 }])
    assert.deepEqual(events, ['expired'])
  })

  it('notify of a claim that is queued and granted in the same entry', async () => {
    const node = await HandDrivenNode.leading()
    const [first, second] = [0, 1].map((slot) => acquire(1, { key: 7, slot }))
    const events: string[] = []
    node.submit(open(7), first!)
    node.proposals.submit(second!, {
      isGone: false,
      onReply: (reply: CommandReply) => {
        events.push(reply.kind)
        if (reply.kind === 'queued') node.attachments.onDecided(reply.claim, ({ kind }) => events.push(kind))
      },
    })
    node.submit(release(1, 1, { key: 7, slot: 0, seq: 2 }))
    await node.clock.turn()
    assert.equal(node.logged.length, 1)
    assert.deepEqual(events, ['queued', 'granted'])
  })
})
