import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, CommandReply } from '../../../../src/machine/commands/command.js'
import { decodeCommands } from '../../../../src/replica/payload.js'
import { BATCHES_MAX_WITH_WORK_LEFT } from '../../../../src/replica/proposals/proposals.js'
import { acquire, release } from '../../machine/commands.js'
import { HandDrivenNode, keepAlive, open } from '../hand-driven.js'

/** 16 small commands in flight, as many renewals, and room for some hundred more. */
const LIMITS = { windowBytes: 16 * 520, heldBytesMax: 400 * 520 }
const FLOOD = 150

/** A leader with the sessions 1 to 3, whose keys are 101 to 103. Its disk is stalled from now on. */
async function stalled(): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading({ limits: LIMITS })
  node.submit(open(101), open(102), open(103))
  await node.clock.turn()
  node.diskStalled = true
  return node
}

async function flooded(): Promise<HandDrivenNode> {
  const node = await stalled()
  node.submit(...claims(1, FLOOD))
  await node.clock.turn()
  return node
}

function claims(session: number, count: number): Command[] {
  return Array.from({ length: count }, (_, slot) =>
    acquire(session, { key: 100 + session, slot, names: [`${session}/${slot}`] }),
  )
}

/** The commands in the log so far, in order. */
function logged(node: HandDrivenNode): Command[] {
  const commands: Command[] = []
  for (const { commands: bytes, count } of node.batches)
    decodeCommands(bytes, count, commands, node.machine.level)
  return commands
}

/** Lets one window after the other be written and applied. */
async function drain(node: HandDrivenNode): Promise<void> {
  for (let k = 0; k < 100; k++) await node.sync()
}

function accepts(node: HandDrivenNode, command: Command): boolean {
  return node.proposals.submit(command, { isGone: false, onReply: () => undefined })
}

describe('proposals: the capacity of the log, shared among sessions', () => {
  it('sends no more than a window, and the next as soon as that is applied', async () => {
    const node = await flooded()
    const before = logged(node).length
    assert(before <= 3 + 17, `${before} commands in the log while the disk is stalled`)
    await drain(node)
    assert.equal(logged(node).length, 3 + FLOOD)
    assert.equal(node.machine.claims.queues.size, FLOOD)
  })

  it('counts commands that end or change claims by their names, which take time', async () => {
    const names = (k: number): string[] => Array.from({ length: 64 }, (_, n) => `${k}/${n}`)
    for (const ending of ['release', 'downgrade', 'update', 'cancel', 'undo', 'forceRelease'] as const) {
      const node = await HandDrivenNode.leading({ limits: LIMITS })
      node.submit(open(101), open(102))
      const isQueued = ending === 'cancel'
      for (let slot = 0; slot < 8; slot++) {
        if (isQueued) node.submit(acquire(1, { key: 101, slot, names: names(slot) }))
        node.submit(acquire(isQueued ? 2 : 1, { key: isQueued ? 102 : 101, slot, names: names(slot) }))
        await node.clock.turn()
      }
      const before = logged(node).length
      node.diskStalled = true
      for (let slot = 0; slot < 8; slot++) {
        const token = 64 * slot + 1
        if (isQueued) node.submit({ op: 'cancel', session: 2, key: 102, slot, seq: 1 })
        else if (ending === 'undo') node.submit({ op: 'cancel', session: 1, key: 101, slot, seq: 1 })
        else if (ending === 'forceRelease') {
          const by = { session: 2, key: 102, slot, seq: 1 }
          node.submit({ op: 'forceRelease', ...by, name: `${slot}/0`, token, note: '' })
        } else if (ending === 'release') node.submit(release(1, token, { key: 101, slot, seq: 2 }))
        else if (ending === 'update')
          node.submit({ op: 'update', session: 1, key: 101, slot, seq: 2, token, data: '' })
        else node.submit({ op: 'downgrade', session: 1, key: 101, slot, seq: 2, token })
      }
      await node.clock.turn()
      await node.sync()
      const inFlight = logged(node).length - before
      assert(inFlight > 0 && inFlight <= 2, `${inFlight} of 8 (${ending}) are in flight`)
    }
  })

  it('counts text by its bytes, in memory or in the log, whichever are more', async () => {
    const text = 'x'.repeat(4_999)
    for (const [data, bytes] of [
      [`${text}x`, 5_000],
      [`${text}漢`, 10_000],
      ['漢'.repeat(5_000), 15_000],
    ] as const) {
      const node = await stalled()
      const before = node.proposals.heldBytes
      assert(accepts(node, acquire(1, { key: 101, data })))
      const counted = node.proposals.heldBytes - before
      assert(counted >= bytes && counted < bytes + 1_000, `${counted} of ${bytes} bytes`)
    }
  })

  it('lets a session with one request pass the flood of another', async () => {
    const node = await flooded()
    node.submit(acquire(2, { key: 102, names: ['other'] }))
    await drain(node)
    const position = logged(node).findIndex((command) => 'session' in command && command.session === 2)
    assert(position < 3 + 3 * 17, `at position ${position}`)
  })

  it('lets renewals pass everything, even when the window is full', async () => {
    const node = await flooded()
    const replies = node.submit(keepAlive(1, 101), keepAlive(2, 102))
    await node.clock.turn()
    await node.sync()
    await node.sync()
    assert.deepEqual(
      replies.map(({ kind }) => kind),
      ['renewed', 'renewed'],
    )
    assert(logged(node).length < 3 + 2 + 4 * 17, 'long before the end of the flood')
  })

  it('sends only one renewal of a session before that of the next session', async () => {
    const node = await stalled()
    node.submit(keepAlive(1, 101), keepAlive(1, 101), keepAlive(1, 101), keepAlive(2, 102))
    await node.clock.turn()
    await drain(node)
    const sessions = logged(node).flatMap((command) => (command.op === 'keepAlive' ? [command.session] : []))
    assert.deepEqual(sessions, [1, 2, 1, 1])
  })

  const CROWDS = {
    'with a longer TTL': (key: number) => open(key, 60_000),
    'of another user': (key: number) => ({ ...open(key), principal: { name: 'other', roles: [] } }),
  }
  for (const [what, opening] of Object.entries(CROWDS))
    it(`neither delays nor refuses a renewal because of hundreds of sessions ${what}`, async () => {
      const node = await HandDrivenNode.leading({ limits: LIMITS })
      const crowd = Array.from({ length: 400 }, (_, k) => k + 2)
      node.submit(open(101))
      for (const id of crowd) {
        node.submit(opening(100 + id))
        await node.clock.turn()
      }
      assert.equal(node.machine.sessions.size, 401)
      const before = logged(node).length
      const taken = crowd.filter((id) => accepts(node, keepAlive(id, 100 + id)))
      assert(taken.length > 180 && taken.length < crowd.length, `${taken.length} were taken`)
      assert(accepts(node, keepAlive(1, 101)))
      await drain(node)
      const sessions = logged(node)
        .slice(before)
        .map((command) => 'session' in command && command.session)
      assert.equal(sessions.length, taken.length + 1)
      assert(sessions.indexOf(1) < 4, `at position ${sessions.indexOf(1)}`)
    })

  it('gives sessions that repeat their renewals one share together, whatever their TTLs', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const ids = Array.from({ length: 50 }, (_, k) => k + 1)
    const [repeating, others] = [ids.slice(0, 10), ids.slice(10)]
    node.submit(...ids.map((id) => open(100 + id, repeating.includes(id) ? 10_000 * 2 ** id : 10_000)))
    await drain(node)
    const before = logged(node).length
    for (const id of [...repeating, ...others, ...Array(5).fill(repeating).flat()])
      assert(accepts(node, keepAlive(id, 100 + id)))
    await drain(node)
    const position = logged(node)
      .slice(before)
      .findIndex((command) => 'session' in command && command.session === 50)
    assert(position < 70, `at position ${position}`)
  })

  it('refuses the renewals of a session that has many waiting, and not the first of one with the same TTL', async () => {
    const node = await stalled()
    let taken = 0
    while (taken < 1_000 && accepts(node, keepAlive(1, 101))) taken++
    assert(taken < 200, `${taken} were taken`)
    assert(accepts(node, keepAlive(2, 102)))
    await drain(node)
    assert.equal(node.proposals.heldBytes, 0)
  })

  const SINGLE_COMMANDS = {
    renewals: () => keepAlive(2, 102),
    acquires: (slot: number) => acquire(2, { key: 102, slot, names: [`other/${slot}`] }),
  }
  for (const [what, single] of Object.entries(SINGLE_COMMANDS))
    it(`gathers single ${what} into few batches while each entry has to continue earlier work`, async () => {
      const node = await HandDrivenNode.leading()
      node.submit(open(101), open(102))
      await node.clock.turn()
      node.submit(...claims(1, 3_000))
      await node.clock.pass(100)
      node.submit({ op: 'closeSession', session: 1, key: 101 })
      await node.clock.turn()
      node.diskStalled = true
      assert(node.machine.hasWorkLeft)
      const before = node.batches.length
      const replies: CommandReply[][] = []
      for (let slot = 0; slot < 40; slot++) {
        replies.push(node.submit(single(slot)))
        await node.clock.turn()
      }
      await drain(node)
      assert.equal(replies.flat().length, 40)
      assert.equal(node.batches.length - before, BATCHES_MAX_WITH_WORK_LEFT + 1)
    })

  it('does not let endless renewals keep other commands out', async () => {
    const node = await stalled()
    const renewAll = (): void => {
      for (let k = 0; k < 20; k++) node.submit(keepAlive(1, 101), keepAlive(3, 103))
    }
    renewAll()
    await node.clock.turn()
    node.submit(acquire(2, { key: 102, names: ['other'] }))
    for (let rounds = 0; !logged(node).some(({ op }) => op === 'acquire'); rounds++) {
      assert(rounds < 4, 'not behind all renewals')
      renewAll()
      await node.sync()
    }
  })

  it('keeps the order of the requests of a session (P3)', async () => {
    const node = await flooded()
    node.submit(...claims(2, 60), ...claims(3, 60))
    await drain(node)
    for (const session of [1, 2, 3]) {
      const slots = logged(node).flatMap((command) =>
        command.op === 'acquire' && command.session === session ? [command.slot] : [],
      )
      assert(slots.length >= 60)
      assert.deepEqual(
        slots,
        slots.map((_, slot) => slot),
      )
    }
  })

  it('refuses a session with many waiting commands, and not one without any', async () => {
    const node = await stalled()
    let taken = 0
    for (const claim of claims(1, 1_000)) {
      if (!accepts(node, claim)) break
      taken++
    }
    assert(taken > 150 && taken < 250, `${taken} commands of one session were accepted`)
    assert(accepts(node, acquire(2, { key: 102, names: ['other'] })))
    assert(accepts(node, keepAlive(1, 101)), 'and renewals have room of their own')
    node.diskStalled = false
    await drain(node)
    assert(accepts(node, acquire(1, { key: 101, slot: 2_000, names: ['more'] })), 'there is room again')
  })

  it('has one lane for all requests with guessed sessions, and one for all that open one', async () => {
    const node = await stalled()
    for (let k = 0; k < 60; k++)
      node.submit(open(1_000 + k), acquire(5_000 + k, { key: 5, names: ['guess'] }))
    for (let k = 0; k < 60; k++) node.submit(acquire(1, { key: 999, slot: 1, names: ['guess'] }))
    node.submit(...claims(2, 4))
    await drain(node)
    const position = logged(node).findIndex((command) => 'session' in command && command.session === 2)
    assert(position < 3 + 17, `at position ${position}`)
  })

  it('opens a session without waiting for the requests of guessed sessions', async () => {
    const node = await stalled()
    node.submit(...claims(5_000, FLOOD), open(104))
    await drain(node)
    const position = logged(node)
      .map(({ op }) => op)
      .lastIndexOf('openSession')
    assert(position > 2 && position < 3 + 17, `at position ${position}`)
  })

  it('drops new work of clients that have left, but not commands that end something', async () => {
    const node = await flooded()
    const leaver = { isGone: false, onReply: () => assert.fail('the client has left') }
    node.proposals.submit(acquire(2, { key: 102, slot: 1, names: ['left'] }), leaver)
    node.proposals.submit({ op: 'cancel', session: 2, key: 102, slot: 1, seq: 1 }, leaver)
    const policy = { isEnabled: false, roles: [], users: [], tokens: [] }
    const by = { name: '', roles: [] }
    assert.ok(node.proposals.submit({ op: 'setAccessPolicy', by, ifRevision: 0, policy }, leaver))
    Object.assign(leaver, { isGone: true, onReply: () => undefined })
    await drain(node)
    const own = logged(node).filter(
      (command) => 'by' in command || ('session' in command && command.session === 2),
    )
    assert.deepEqual(
      own.map(({ op }) => op),
      ['cancel'],
    )
  })

  it('accepts no more than its limit while there is no leader, and settles all of it under the first one', async () => {
    const node = await HandDrivenNode.start({ limits: LIMITS })
    node.diskStalled = true
    const replies: CommandReply[] = []
    const listener = { isGone: false, onReply: (reply: CommandReply) => void replies.push(reply) }
    let taken = 0
    while (taken < 10_000 && node.proposals.submit(open(1_000 + taken), listener)) {
      taken++
      await node.clock.turn()
    }
    assert(taken > 100 && taken < 400, `${taken} taken`)
    node.diskStalled = false
    await node.sync()
    await node.clock.pass(2_000)
    assert.equal(replies.length, taken)
  })
})
