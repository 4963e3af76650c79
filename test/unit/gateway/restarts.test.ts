// runner: own-process

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { subscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { after, before, describe, it } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { DEFAULT_CLIENTS } from '../../../src/platform/config/config.js'
import { createLogger } from '../../../src/platform/log/logger.js'
import { listenAt } from '../../../src/platform/net/listen.js'
import { GatewayProcess } from '../../../src/server/gateway-process.js'
import { until } from '../service/one-node.js'
import { ask } from './admin/operator.js'

const START_MS_MAX = 50_000

describe('a gateway that has ended', { timeout: 120_000 }, () => {
  let gateway: GatewayProcess
  let child: ChildProcess
  let admin: string

  const isLive = async () => (await ask(admin, '/livez').catch(() => undefined))?.status === 200
  const end = async () => {
    child.kill('SIGKILL')
    await once(child, 'exit')
  }

  before(async () => {
    subscribe('child_process', (message) => (child = message.process))
    const addresses = await freeAddresses(2)
    admin = addresses[0]
    const config = { id: 1, admin, client: addresses[1], nodes: [], clients: DEFAULT_CLIENTS }
    gateway = new GatewayProcess(config, createLogger('silent', {}))
    await gateway.started
  })
  after(() => gateway.close())

  it('is started again later, if the system refuses to start a process', async () => {
    const { restarts } = gateway
    // Like a lack of memory, too large an environment makes `spawn` throw.
    process.env.LOCKKEEPER_TEST_BALLAST = 'x'.repeat(4 * 1024 * 1024)
    try {
      await end()
      await until(() => gateway.restarts > restarts + 1)
    } finally {
      delete process.env.LOCKKEEPER_TEST_BALLAST
    }
    await until(isLive, START_MS_MAX)
  })

  it('is started again later, if its admin port is taken while the node begins a repair', async () => {
    await end()
    const drained = gateway.drain()
    const servers = await listenAt(admin, 'others', (socket) => socket.destroy())
    await drained
    for (const server of servers) server.close()
    await until(isLive, START_MS_MAX)
    assert.equal(await isLive(), true)
  })
})
