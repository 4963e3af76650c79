import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ServingHealth } from '../../../../src/gateway/node-health.js'
import { NodeMonitor } from '../../../../src/gateway/redis/node-monitor.js'
import { RefusalError } from '../../../../src/protocol/refusal.js'
import { eventually } from '../../../support/harness/eventually.js'
import { MemoryPort } from './memory-port.js'

const until = (what: string, holds: () => boolean) => eventually(what, 30_000, () => holds() || undefined)

describe('a health check of the Redis port', { timeout: 60_000 }, () => {
  it('waits for an election, and fails if that finds no leader', async () => {
    const timers = new Set<() => void>()
    const after = (_, action) => timers.add(action) && { cancel: () => timers.delete(action) }
    const health = new ServingHealth({ after })
    const [elect, timeOut] = [() => health.setServing(true), () => [...timers][0]!()]
    for (const end of [elect, elect, timeOut]) {
      health.setServing(false)
      const outcome = health.isHealthy
      end()
      assert.deepEqual([await outcome, health.isHealthy, timers.size], [end === elect, end === elect, 0])
    }
    elect()
    assert.equal(health.isHealthy, true)
  })

  it('fails without a leader, and ends the connection', async () => {
    using port = new MemoryPort()
    port.health.isHealthy = false
    for (const command of ['PING', 'PING text', 'INFO', 'INFO replication', 'ROLE']) {
      const client = await port.connect()
      assert.match(await client.line(command), /^-TRYAGAIN this node has no leader/)
      await client.closed
    }
  })
})

describe('the loss of another node', { timeout: 60_000 }, () => {
  const losses = {
    'is frozen': (port) => {
      port.health.isHealthy = new Promise(() => undefined)
    },
    'has no leader': (port) => {
      port.health.isHealthy = false
    },
    'has ended': (port) => port[Symbol.dispose](),
  }
  for (const [how, lose] of Object.entries(losses))
    it(`is noticed if that node ${how}, but not if it only closes a connection`, async (t) => {
      using port = new MemoryPort()
      const address = await port.address()
      const monitor = new NodeMonitor([address], undefined, { pingMs: 5, silentMsMax: 2_000 })
      t.after(() => monitor.close())
      const lost: string[] = []
      monitor.subscribe((each) => lost.push(each))
      await until('it has answered twice', () => port.sockets[0]?.bytesWritten > 7)
      port.sockets[0].destroy()
      await until('it has answered again', () => port.sockets[1]?.bytesWritten > 7)
      assert.deepEqual(lost, [])
      lose(port)
      await until('it is lost', () => lost.length > 0)
      assert.deepEqual(lost, [address])
    })

  for (const [command, head] of [
    ['SUBSCRIBE +switch-master', '*3 $7 message'],
    ['PSUBSCRIBE *', '*4 $8 pmessage $1 *'],
  ])
    it(`is published after ${command}, by a node with a majority, to a client with a credential`, async () => {
      using port = new MemoryPort()
      const client = await port.connect()
      await client.line(command)
      const [report] = port.lossListeners
      const messages = Promise.all([client.send(''), client.send('')])
      for (const code of ['NO_LEADER', 'UNAUTHENTICATED', undefined] as const) {
        port.before = () => code && Promise.reject(new RefusalError(code, 'because'))
        report(code ? '[::1]:1' : '[::1]:7402')
      }
      assert.deepEqual(await messages, [
        `${head} $14 +switch-master $39 lockkeeper ::1 7402 node-1.example 7401`,
        `${head} $14 +switch-master $37 mymaster ::1 7402 node-1.example 7401`,
      ])
      client.socket.destroy()
      await until('it has unsubscribed', () => port.lossListeners.size === 0)
    })
})
