// runner: full-only
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../src/client/index.js'
import { LEFT_TO_FULL_RUN } from '../support/full-run.js'
import { ClientDriver, scenario } from './driver.js'
import { NO_TOOLS } from './tools.js'

const MAY_BE_FULL = /a node also closes new connections when it is full/

/** A full node closes the socket. Its client sees a reset if its first bytes were still unread. */
const REFUSALS = {
  closed: (socket: Socket) => socket.end(),
  reset: (socket: Socket) => socket.resetAndDestroy(),
}

for (const [how, refuse] of Object.entries(REFUSALS))
  describe(`a client whose new connection is ${how} without a reply`, {
    skip: NO_TOOLS || (how === 'reset' && LEFT_TO_FULL_RUN),
    concurrency: 2,
  }, () => {
    const server = createServer((socket) =>
      socket.on('error', () => undefined).once('data', () => refuse(socket)),
    )
    const address = () => `127.0.0.1:${(server.address() as AddressInfo).port}`
    // Only its certificates are used.
    let cluster: LocalCluster

    before(async () => {
      cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
      await once(server.listen(0, '127.0.0.1'), 'listening')
    })
    after(async () => {
      server.close()
      await cluster[Symbol.asyncDispose]()
    })

    for (const isSecure of [false, true]) {
      const title = `says that the node may be full, ${isSecure ? 'with' : 'without'} TLS`
      const connectTimeoutMs = 5_000

      scenario(title, async (language) => {
        const env = isSecure ? { LOCKKEEPER_TLS: cluster.tls } : {}
        await assert.rejects(
          ClientDriver.connect(language, address(), { env, connectTimeoutMs }),
          MAY_BE_FULL,
        )
      })

      it(`${title}, over gRPC`, async () => {
        const tls = isSecure ? { tls: cluster.tls } : {}
        await assert.rejects(connect(address(), { ...tls, protocol: 'grpc', connectTimeoutMs }), MAY_BE_FULL)
      })
    }
  })
