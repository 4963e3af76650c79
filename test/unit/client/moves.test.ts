import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { led, type NodeLink, World } from './peer.js'

describe('preferring the leader (fault 52)', () => {
  it('moves once when another node leads, without interrupting requests in progress', async () => {
    const world = new World()
    const keeper = await world.connect()
    const promise = keeper.lock('a')
    await world.clock.turn()
    const [old] = world.links
    old?.say({ topology: led(2) })
    await world.clock.pass(100)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1'])
    assert.equal(old?.closed, false)
    world.link.welcome(led(2))
    await world.clock.turn()
    assert.equal(old?.closed, true)
    assert.equal(keeper.session.nodeId, 2)
    const again = world.link.last('acquire')
    assert.deepEqual([again.slot, again.seq], [1, 1])
    world.link.grant(again, 5)
    assert.equal((await promise).token, 5)
    world.link.say({ topology: led(2) })
    await world.clock.pass(2_900)
    assert.equal(world.links.length, 2)
  })

  it('stays attached when the leader can’t be reached, and does not try it again', async () => {
    const world = new World()
    const keeper = await world.connect()
    const [old] = world.links
    old?.say({ topology: led(2) })
    await world.clock.pass(100)
    world.link.break()
    old?.say({ topology: led(2) })
    await world.clock.pass(2_000)
    old?.say({ topology: led(2) })
    await world.clock.pass(500)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1'])
    assert.equal(old?.closed, false)
    old?.say({ topology: led(3) })
    await world.clock.pass(100)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1', 'n3:1'])
    assert.equal(keeper.session.state, 'held')
  })

  it('moves less and less often when two nodes name each other as leader', async () => {
    const world = new World()
    await world.connect()
    world.onDial = (link) => link.welcome(led(3 - link.nodeId))
    world.links[0]?.say({ topology: led(2) })
    await world.clock.pass(9_000)
    assert.ok(world.links.length <= 9, `${world.links.length} streams in nine seconds`)
    assert.ok(world.links.filter(({ closed }) => !closed).length === 1)
  })

  it('tries another node when its own knows no leader for a second', async () => {
    const world = new World()
    await world.connect()
    const [old] = world.links
    old?.say({ topology: led(0) })
    await world.clock.pass(900)
    assert.equal(world.links.length, 1)
    await world.clock.pass(200)
    assert.equal(world.links.length, 2)
    assert.equal(old?.closed, false)
    world.link.welcome(led(2))
    assert.equal(old?.closed, true)
  })

  it('stays when its node has found a leader within that second', async () => {
    const world = new World()
    await world.connect()
    world.link.say({ topology: led(0) })
    await world.clock.pass(900)
    world.link.say({ topology: led(1) })
    await world.clock.pass(2_000)
    assert.equal(world.links.length, 1)
  })

  it('tries another node when a renewal stays unanswered, and counts the welcome as a renewal', async () => {
    const world = new World()
    const keeper = await world.connect()
    await world.clock.pass(4_000)
    assert.equal(world.links.length, 2)
    const sentMs = world.clock.nowMs()
    world.link.welcome(led(2))
    assert.equal(keeper.session.remainingMs, sentMs + 9_000 - 450 - world.clock.nowMs() - 500)
  })

  it('sends a renewal when a request stays unanswered, and tries another node if that is not answered either', async () => {
    const world = new World()
    const keeper = await world.connect()
    const [old] = world.links
    const promise = keeper.lock('a')
    await world.clock.pass(240)
    assert.equal(old?.count('keepAlive'), 0)
    await world.clock.pass(20)
    assert.equal(old?.count('keepAlive'), 1)
    await world.clock.pass(500)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1'])
    assert.equal(old?.closed, false)
    world.link.welcome(led(2))
    await world.clock.turn()
    world.link.grant(world.link.last('acquire'), 5)
    assert.equal((await promise).token, 5)
    await world.clock.pass(2_000)
    assert.equal(world.link.count('keepAlive'), 0)
  })

  it('stays with a node that answers renewals, and sends them less and less often', async () => {
    const world = new World()
    const keeper = await world.connect()
    void keeper.lock('a')
    const askedMs: number[] = []
    for (let passedMs = 10; passedMs <= 9_000; passedMs += 10) {
      await world.clock.pass(10)
      if (world.link.count('keepAlive') === askedMs.length) continue
      askedMs.push(passedMs)
      world.link.renewed()
    }
    assert.deepEqual(world.dialled, ['n1:1'])
    assert.deepEqual(askedMs, [250, 750, 1_750, 3_750, 6_750])
  })

  it('sends no extra renewals to a node that answers requests', async () => {
    const world = new World()
    const keeper = await world.connect()
    for (let k = 1; k <= 14; k++) {
      const promise = keeper.lock('a')
      void keeper.lock('waits')
      await world.clock.pass(200)
      const asked = world.link.requests.filter(
        ({ operation }) => operation?.$case === 'acquire' && operation.value.names[0] === 'a',
      )
      world.link.grant(asked.at(-1)!, k)
      await promise
    }
    assert.equal(world.link.count('keepAlive'), 0)
  })

  it('notices a silent node as soon even if a request has been waiting in a queue for long', async () => {
    const world = new World()
    const keeper = await world.connect()
    const { link } = world
    void keeper.lock('waits')
    for (const askedMs of [250, 500, 1_000]) {
      await world.clock.pass(askedMs)
      link.renewed()
    }
    assert.equal(link.count('keepAlive'), 3)
    void keeper.lock('a')
    await world.clock.pass(240)
    link.grant(link.last('acquire'), 5)
    await world.clock.pass(240)
    assert.equal(link.count('keepAlive'), 3)
    await world.clock.pass(20)
    assert.equal(link.count('keepAlive'), 4, 'since its last reply')
    link.renewed()
    await world.clock.pass(100)
    void keeper.lock('b')
    await world.clock.pass(260)
    assert.equal(link.count('keepAlive'), 5, 'since the last request')
  })

  it('stays when its node turns out to be slow, not silent, so that nothing is sent twice', async () => {
    const world = new World()
    const keeper = await world.connect()
    const [old] = world.links
    const promise = keeper.lock('a')
    await world.clock.pass(900)
    assert.deepEqual(world.dialled, ['n1:1', 'n2:1'])
    old?.renewed()
    assert.equal(world.link.closed, true)
    world.link.welcome(led(1))
    old?.grant(old.last('acquire'), 5)
    assert.equal((await promise).token, 5)
    assert.equal(keeper.session.nodeId, 1)
  })

  it('stays if its node replies a moment after the slow welcome of another', async () => {
    const world = new World()
    const keeper = await world.connect()
    const [old] = world.links
    const promise = keeper.lock('a')
    await world.clock.pass(2_000)
    world.link.welcome(led(1))
    await world.clock.pass(5)
    old.grant(old.last('acquire'), 5)
    old.renewed()
    assert.equal(old.closed, false)
    assert.equal((await promise).token, 5)
    assert.deepEqual([keeper.session.nodeId, world.link.closed], [1, true])
  })

  it('moves to the leader that was named last when its own node dies', async () => {
    const world = new World()
    await world.connect()
    world.link.welcome()
    world.link.say({ topology: led(3) })
    world.link.break()
    await world.clock.pass(50)
    assert.equal(world.link.address, 'n3:1')
  })

  it('ignores what a node sends before its welcome', async () => {
    const world = new World()
    const keeper = await world.connect()
    const promise = keeper.lock('a')
    await world.clock.turn()
    const [old] = world.links
    old?.say({ topology: led(2) })
    await world.clock.pass(100)
    world.link.grant(old!.last('acquire'), 66)
    old?.grant(old.last('acquire'), 5)
    assert.equal((await promise).token, 5)
  })

  it('leaves a node that is stopping, and repeats its requests at the next', async () => {
    const world = new World()
    const keeper = await world.connect()
    const promise = keeper.lock('a')
    await world.clock.turn()
    world.link.refuse(world.link.last('acquire'), 'STOPPING')
    assert.equal(world.link.address, 'n2:1')
    world.link.welcome(led(2))
    await world.clock.turn()
    assert.equal(world.links[0]?.closed, true)
    world.link.grant(world.link.last('acquire'), 5)
    assert.equal((await promise).token, 5)
  })

  it('stays while all nodes are busy, and sends no extra renewals to a node that refuses requests', async () => {
    const world = new World()
    const keeper = await world.connect()
    world.onDial = (link) => link.welcome(led(1))
    void keeper.lock('a')
    const refused = new Map<NodeLink, number>()
    for (let passedMs = 0; passedMs < 60_000; passedMs += 10) {
      await world.clock.pass(10)
      const { link } = world
      const asked = link.count('acquire')
      if (asked > (refused.get(link) ?? 0)) link.refuse(link.last('acquire'), 'BUSY')
      refused.set(link, asked)
      if (link.count('keepAlive') > 0) link.renewed()
    }
    const renewals = world.links.reduce((sum, link) => sum + link.count('keepAlive'), 0)
    const asked = world.links.reduce((sum, link) => sum + link.count('acquire'), 0)
    assert.ok(world.links.length <= 25, `${world.links.length} streams in a minute`)
    assert.ok(renewals <= 25, `${renewals} renewals in a minute`)
    assert.ok(asked >= 60, `asked ${asked} times in a minute`)
    const before = world.link.count('keepAlive')
    await world.clock.pass(800)
    assert.equal(world.link.count('keepAlive'), before + 1, 'a node that becomes silent then gets a renewal')
  })
})
