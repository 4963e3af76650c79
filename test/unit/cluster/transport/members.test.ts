import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { afterEach, describe, it } from 'node:test'
import { LEVELS } from '../../../../src/cluster/transport/generated.js'
import { EMPTY_PEER_DIRECTORY } from '../../../../src/cluster/transport/hello.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { portOf } from '../../../../src/platform/dns/names.js'
import { until } from '../../service/one-node.js'
import { addressesFor, commit, Station, stopStations } from './station.js'

describe('a transport whose peers change', { timeout: 20_000 }, () => {
  afterEach(stopStations)

  it('accepts a node that knows a newer configuration, and connects to the address in its hello', async () => {
    const addresses = await addressesFor(3)
    const three = addresses.get(3)!
    addresses.delete(3)
    const [one, newcomer] = [new Station(1, addresses), new Station(3, new Map([[3, three]]))]
    await Promise.all([one.start(), newcomer.start()])
    const known = new Map([...addresses, [3, three]])
    newcomer.transport.update({
      addresses: known,
      configIndex: 8,
      isLed: false,
      disks: new Map(),
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    })
    await Promise.all([one.connectedTo(3), newcomer.connectedTo(1)])
    one.transport.send(3, commit(1))
    await newcomer.until(() => newcomer.items.length === 1)
    assert.deepEqual(newcomer.items, [{ from: 1, item: commit(1) }])
  })

  it('remembers the disk of an accepted peer as soon as that is known to be a member', async () => {
    const addresses = await addressesFor(3)
    const known = new Map(addresses)
    addresses.delete(3)
    const [one, three] = [new Station(1, addresses), new Station(3, known)]
    const remembered: number[] = []
    one.remember = (peer) => void remembered.push(peer)
    const news = {
      configIndex: 8,
      isLed: false,
      disks: new Map(),
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    }
    await Promise.all([one.start(), three.start()])
    three.transport.update({ addresses: known, ...news })
    await three.connectedTo(1)
    assert.deepEqual(remembered, [])
    one.transport.update({ addresses: known, ...news })
    assert.deepEqual(remembered, [3])
  })

  it('disconnects a node that is no longer a member, and refuses it afterwards', async () => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    await Promise.all([one.start(), two.start()])
    await Promise.all([one.connectedTo(2), two.connectedTo(1)])
    one.transport.update({
      addresses: new Map([...addresses].slice(0, 1)),
      configIndex: 9,
      isLed: false,
      disks: new Map(),
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    })
    await two.until(() =>
      two.logged.some((line) => /node 2 is not a member as far as node 1 knows/.test(line)),
    )
    assert.deepEqual(two.events.at(-1), 'disconnected 1')
    await one.until(() => one.transport.connected().size === 0)
  })

  it('disconnects a removed node even if the members keep changing', async (t) => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    await Promise.all([one.start(), two.start()])
    await Promise.all([one.connectedTo(2), two.connectedTo(1)])
    const alone = { ...EMPTY_PEER_DIRECTORY, addresses: new Map([...addresses].slice(0, 1)), configIndex: 9 }
    const changes = setInterval(() => one.transport.update(alone), 20)
    t.after(() => clearInterval(changes))
    await two.until(() => two.events.includes('disconnected 1'))
    await until(() => one.transport.connected().size === 0)
  })

  it('keeps no socket for a removed node that has not answered', async (t) => {
    const addresses = await addressesFor(2)
    const silent = createServer().listen(portOf(addresses.get(2)!), '127.0.0.1')
    t.after(() => silent.close())
    await once(silent, 'listening')
    const accepted = once(silent, 'connection')
    const withoutTimers = { ...systemClock, after: () => ({ cancel: () => undefined }) }
    const one = new Station(1, addresses, 'blue', withoutTimers)
    await one.start()
    const [socket] = (await accepted) as [Socket]
    socket.on('error', () => undefined).resume()
    one.transport.update({ ...EMPTY_PEER_DIRECTORY, addresses: new Map([...addresses].slice(0, 1)) })
    await until(() => socket.closed)
  })

  it('connects to the new address of a member', async () => {
    const addresses = await addressesFor(3)
    const moved = addresses.get(3)!
    addresses.delete(3)
    const [one, elsewhere] = [new Station(1, addresses), new Station(2, new Map([...addresses, [2, moved]]))]
    await Promise.all([one.start(), elsewhere.start()])
    one.transport.update({
      addresses: new Map([...addresses, [2, moved]]),
      configIndex: 0,
      isLed: false,
      disks: new Map(),
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    })
    await one.connectedTo(2)
    one.transport.send(2, commit(1))
    await elsewhere.until(() => elsewhere.items.length === 1)
  })

  it('refuses a peer on another disk with a report of that, and delivers nothing of it (fault 17)', async () => {
    const addresses = await addressesFor(2)
    const [one, emptied] = [new Station(1, addresses), new Station(2, addresses)]
    one.transport.update({
      addresses,
      configIndex: 0,
      isLed: true,
      disks: new Map([[2, 99]]),
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    })
    await Promise.all([one.start(), emptied.start()])
    await emptied.until(() =>
      emptied.events.some((event) => /^fenced off, other_disk: node \d was on another disk/.test(event)),
    )
    await one.acceptedBy(2)
    assert.deepEqual([...one.transport.connected()], [])
    emptied.transport.send(1, commit(1))
    assert.deepEqual(one.items, [])
  })

  it('refuses a peer on an earlier copy of its disk with a report of that, and delivers nothing of it (fault 26)', async () => {
    const addresses = await addressesFor(2)
    const [one, rolledBack] = [new Station(1, addresses), new Station(2, addresses)]
    rolledBack.lastIndex = 4
    const disks = new Map([[2, 2]])
    one.transport.update({
      addresses,
      configIndex: 0,
      isLed: true,
      disks,
      durableIndexes: new Map([[2, 5]]),
      level: 1,
      foundingId: 0,
    })
    await Promise.all([one.start(), rolledBack.start()])
    await rolledBack.until(() =>
      rolledBack.events.some((event) => /^fenced off, earlier_copy: .*had entry 5 on disk/.test(event)),
    )
    await one.acceptedBy(2)
    rolledBack.transport.send(1, commit(1))
    assert.deepEqual(one.items, [])
    // The log is looked at again for each hello.
    rolledBack.lastIndex = 5
    await rolledBack.connectedTo(1)
  })

  it('disconnects an accepted peer once the log has another disk for it (fault 17)', async () => {
    const addresses = await addressesFor(2)
    const [one, emptied] = [new Station(1, addresses), new Station(2, addresses)]
    const disks = new Map<number, number>()
    const peerDirectory = {
      addresses,
      configIndex: 0,
      isLed: true,
      disks,
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    }
    one.transport.update(peerDirectory)
    await Promise.all([one.start(), emptied.start()])
    await Promise.all([one.connectedTo(2), emptied.connectedTo(1)])
    disks.set(2, 99)
    one.transport.update(peerDirectory)
    emptied.transport.send(1, commit(1))
    await emptied.until(() => emptied.events.some((event) => /^fenced off, other_disk/.test(event)))
    assert.deepEqual(one.items, [])
  })

  it('refuses a peer with another founding id without a report of a lost disk', async () => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    const peerDirectory = { addresses, configIndex: 0, isLed: true, durableIndexes: new Map(), level: 1 }
    one.transport.update({ ...peerDirectory, disks: new Map([[2, 99]]), foundingId: 5 })
    two.transport.update({ ...peerDirectory, disks: new Map(), foundingId: 6 })
    await Promise.all([one.start(), two.start()])
    for (const [station, peer] of [
      [one, 2],
      [two, 1],
    ] as const) {
      await station.until(() =>
        station.logged.some((line) => /belongs to another cluster with the name/.test(line)),
      )
      station.transport.send(peer, commit(1))
      assert.deepEqual([station.events, station.items], [[], []])
    }
  })

  it('sends and delivers nothing once it is fenced off, but continues to connect', async () => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    await Promise.all([one.start(), two.start()])
    await Promise.all([one.connectedTo(2), two.connectedTo(1)])
    two.transport.send(1, commit(1))
    two.transport.fence()
    two.transport.send(1, commit(2))
    assert.equal(two.transport.connected().size, 0)
    one.transport.send(2, commit(3))
    const disks = new Map([[2, 99]])
    one.transport.update({
      addresses,
      configIndex: 0,
      isLed: true,
      disks,
      durableIndexes: new Map(),
      level: 1,
      foundingId: 0,
    })
    await two.until(() => two.events.some((event) => /^fenced off, other_disk/.test(event)))
    assert.deepEqual([one.items, two.items], [[], []])
  })

  it('accepts a new member once its disk has been saved (fault 17)', async () => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    let written = (): void => undefined
    const met: number[] = []
    one.remember = (_, disk) => {
      met.push(disk)
      return new Promise((resolve) => {
        written = resolve
      })
    }
    await Promise.all([one.start(), two.start()])
    await one.acceptedBy(2)
    assert.deepEqual([met, [...two.transport.connected()], [...one.transport.levels()]], [[2], [], []])
    written()
    await two.connectedTo(1)
    two.transport.send(1, commit(1))
    await one.until(() => one.items.length === 1)
  })

  it('keeps a peer connected that has reported more entries than its hello (fault 26)', async () => {
    const addresses = await addressesFor(3)
    const stations = [1, 2, 3].map((id) => new Station(id, addresses))
    const [one, two, three] = stations as [Station, Station, Station]
    await Promise.all(stations.map((station) => station.start()))
    await Promise.all([two.connectedTo(1), three.connectedTo(1)])
    const members = new Map([...addresses].slice(0, 2))
    const peerDirectory = {
      addresses: members,
      configIndex: 9,
      isLed: true,
      disks: new Map([[2, 2]]),
      level: 1,
      foundingId: 0,
    }
    one.transport.update({ ...peerDirectory, durableIndexes: new Map([[2, 5]]) })
    // After a moment all that are let in are looked at again.
    await three.until(() => three.events.includes('disconnected 1'))
    assert.ok(two.transport.connected().has(1))
    assert.ok(!two.events.includes('disconnected 1'))
  })

  it('knows the feature levels of connected peers', async () => {
    const addresses = await addressesFor(2)
    const [one, two] = [new Station(1, addresses), new Station(2, addresses)]
    await Promise.all([one.start(), two.start()])
    await one.until(() => one.transport.levels().get(2) === 1)
    await two.transport.stop()
    await one.until(() => !one.transport.levels().has(2))
  })

  it('is sent no item or Raft message of a later level before the cluster is on it (fault 18)', async () => {
    const addresses = await addressesFor(2)
    const one = new Station(1, addresses, 'blue', systemClock, { ...LEVELS, durable_index: 2, commit: 2 })
    const two = new Station(2, addresses)
    await Promise.all([one.start(), two.start()])
    await one.acceptedBy(2)
    const peerDirectory = {
      addresses,
      configIndex: 0,
      isLed: true,
      disks: new Map(),
      durableIndexes: new Map(),
      foundingId: 0,
    }
    one.transport.send(2, { kind: 'durable_index', index: 1 })
    one.transport.send(2, { kind: 'raft', message: { kind: 'commit', term: 1, commit: 1 } })
    one.transport.update({ ...peerDirectory, level: 2 })
    one.transport.send(2, { kind: 'durable_index', index: 2 })
    await two.until(() => two.items.length > 0)
    assert.deepEqual(
      two.items.map(({ item }) => item),
      [{ kind: 'durable_index', index: 2 }],
    )
  })
})
