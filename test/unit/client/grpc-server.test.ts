import assert from 'node:assert/strict'
import { once } from 'node:events'
import { after, before, describe, it } from 'node:test'
import {
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { RefusedError, UnreachableError } from '../../../src/client/errors.js'
import type { Problem } from '../../../src/client/ports.js'
import {
  type AttachRequest,
  type AttachResponse,
  type GetNameRequest,
  type GetNameResponse,
  LockkeeperService,
  SessionEndReason,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { until } from '../service/one-node.js'
import { PLAIN_NAME_STATE } from '../service/plain.js'

type ServerStream = ServerDuplexStream<AttachRequest, AttachResponse>

const HELLO: AttachRequest = {
  hello: { session: { id: 0, key: 5 }, ttlMs: 1_000, label: 'me', clusterId: '' },
  requests: [],
}

function refusal(code: number, details: string, name: string) {
  const metadata = new Metadata()
  metadata.set('lockkeeper-code', name)
  return Object.assign(new Error(details), { code, details, metadata })
}

describe('the connector, at a server that speaks only gRPC', () => {
  const server = new Server()
  let address = ''
  let onStream: (stream: ServerStream) => void = () => undefined

  before(async () => {
    server.addService(LockkeeperService, {
      attach: (stream: ServerStream) => {
        stream.on('error', () => undefined)
        onStream(stream)
      },
      getName: (
        call: ServerUnaryCall<GetNameRequest, GetNameResponse>,
        callback: sendUnaryData<GetNameResponse>,
      ) => {
        if (call.request.name === 'bad') callback(refusal(status.INVALID_ARGUMENT, 'no such name', 'INVALID'))
        else callback(null, { name: { ...PLAIN_NAME_STATE, name: call.request.name, waiterCount: 3 } })
      },
    })
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      )
    })
    address = `127.0.0.1:${port}`
  })

  after(() => server.forceShutdown())

  /** Attaches with a hello, and resolves with how the stream ended. */
  async function attachUntilClosed(to: string): Promise<{ frames: AttachResponse[]; problem: Problem }> {
    const connector = createConnector()
    const frames: AttachResponse[] = []
    const problem = await new Promise<Problem>((onClosed) => {
      connector.attach(to, { onFrame: (frame) => frames.push(frame), onClosed }).send(HELLO)
    })
    connector.close()
    return { frames, problem }
  }

  it('carries frames both ways, and reports when the node ends the stream', async () => {
    onStream = async (stream) => {
      const [frame]: AttachRequest[] = await once(stream, 'data')
      assert.equal(frame?.hello?.session?.key, 5)
      stream.write({
        welcome: undefined,
        replies: [],
        topology: undefined,
        sessionEnded: { reason: SessionEndReason.EXPIRED },
        notices: [],
      })
      stream.end()
    }
    const { frames, problem } = await attachUntilClosed(address)
    assert.equal(frames[0]?.sessionEnded?.reason, SessionEndReason.EXPIRED)
    assert.match(problem.message, /ended the stream/)
  })

  it('turns a status with a code into a refusal', async () => {
    onStream = (stream) => {
      stream.emit('error', refusal(status.NOT_FOUND, 'expired', 'SESSION_EXPIRED'))
    }
    const { problem } = await attachUntilClosed(address)
    assert.ok(problem instanceof RefusedError)
    assert.deepEqual([problem.code, problem.message], ['SESSION_EXPIRED', 'expired'])
  })

  it('says which node could not be reached', async () => {
    const { problem } = await attachUntilClosed('127.0.0.1:1')
    assert.ok(problem instanceof UnreachableError)
    assert.match(problem.message, /^connect ECONNREFUSED 127.0.0.1:1$/, 'and no more than that')
  })

  it('says that an address may be that for peers if it has no such method', async () => {
    const connector = createConnector()
    const call = connector.call(address, 'getStatus', {}, 5_000)
    await assert.rejects(call, /^UnreachableError: UNIMPLEMENTED: .*use the node's address for clients/)
    connector.close()
  })

  it('makes unary calls, and distinguishes refusals from unreachable nodes', async () => {
    const connector = createConnector()
    const answer = await connector.call(address, 'getName', { name: 'a' }, 5_000)
    assert.equal(answer.name?.waiterCount, 3)
    await assert.rejects(connector.call(address, 'getName', { name: 'bad' }, 5_000), { code: 'INVALID' })
    await assert.rejects(connector.call('127.0.0.1:1', 'getName', { name: 'a' }, 5_000), UnreachableError)
    connector.close()
  })

  it('uses another connection after a node has refused a call with BUSY', async (t) => {
    const peers: string[] = []
    onStream = (stream) => {
      peers.push(stream.getPeer())
      if (peers.length === 2) stream.emit('error', refusal(status.UNAVAILABLE, 'too many calls', 'BUSY'))
    }
    const attach = () =>
      new Promise<Problem | undefined>((resolve) => {
        const connector = createConnector()
        t.after(() => connector.close())
        const count = peers.length
        connector.attach(address, { onFrame: () => undefined, onClosed: resolve }).send(HELLO)
        void until(() => peers.length > count).then(() => peers.length !== 2 && resolve(undefined))
      })
    assert.equal(await attach(), undefined)
    assert.equal(((await attach()) as RefusedError).code, 'BUSY')
    assert.equal(await attach(), undefined)
    assert.equal(peers[1], peers[0])
    assert.notEqual(peers[2], peers[0])
  })

  it('shares connections between the clients of one process', async () => {
    const peers = new Set<string>()
    let attached = 0
    onStream = (stream) => {
      peers.add(stream.getPeer())
      attached++
    }
    const connectors = Array.from({ length: 100 }, () => createConnector())
    for (const connector of connectors)
      connector.attach(address, { onFrame: () => undefined, onClosed: () => undefined }).send(HELLO)
    await until(() => attached === connectors.length)
    assert.equal(peers.size, 2)

    connectors[0]!.close()
    const answer = await connectors[1]!.call(address, 'getName', { name: 'a' }, 5_000)
    assert.equal(answer.name?.name, 'a', 'closing one client does not affect the others')
    for (const connector of connectors) connector.close()
  })
})
