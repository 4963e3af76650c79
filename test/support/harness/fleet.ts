import { readFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { createConnection, type Socket } from 'node:net'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { systemClock } from '../../../src/platform/clock.js'
import { hostOf, portOf } from '../../../src/platform/dns/names.js'
import { clientCredentials } from '../../../src/platform/tls/credential-files.js'
import { CallFrameWriter, FRAME, NATIVE_ALPN, PREFACE } from '../../../src/protocol/frames.js'
import { CallStart } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ask, valuesIn } from '../../unit/gateway/admin/operator.js'

/** The environment of a node whose gateway has the lowest ceiling, and first runs this statement, which has no spaces. */
export function smallNode(statement = ''): NodeJS.ProcessEnv {
  const hook = `if(/gateway/.test(process.argv[1])){${statement}}`
  return { NODE_OPTIONS: `--max-old-space-size=256 --import=data:text/javascript,${hook}` }
}

export const MEMORY_IS_FULL = /connections fill the memory of this node/

type FleetProtocol = 'native' | 'grpc' | 'redis'
const ALPN = { native: [NATIVE_ALPN], grpc: ['h2'], redis: [] }
const AT_ONCE = 8
/** A node accepts no more than this in any case. */
const CONNECTIONS_MAX = 2_048

/** Many connections to one node. Each makes one call, and then stays open. */
export class Fleet implements Disposable {
  readonly #cluster: LocalCluster
  readonly #nodeId: number
  readonly #tls
  readonly #sockets: Socket[] = []
  #dialled = 0

  constructor(cluster: LocalCluster, nodeId = 1) {
    this.#cluster = cluster
    this.#nodeId = nodeId
    this.#tls = cluster.tls === '' ? undefined : clientCredentials(cluster.tls).current().context
  }

  /** The connections that were served, and that the node has not closed since. */
  get size(): number {
    return this.#sockets.filter(({ destroyed }) => !destroyed).length
  }

  /** Adds `count` connections, and stops at the first refusal. Resolves with what the node sent with that, or undefined. */
  async grow(protocol: FleetProtocol, count = CONNECTIONS_MAX, from?: string): Promise<string | undefined> {
    let [left, refusal] = [count, undefined as string | undefined]
    const add = async (): Promise<void> => {
      while (refusal === undefined && left-- > 0) {
        const reply = await this.#add(protocol, from ?? `127.0.0.${2 + (this.#dialled++ % 20)}`)
        refusal ??= reply
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, add))
    return refusal
  }

  /** Reads a metric from the admin port of the node. */
  async metric(name: string): Promise<number> {
    const { tls, adminAddresses } = this.#cluster
    const read = (file: string) => readFileSync(join(tls, file), 'utf8')
    const options =
      tls === '' ? {} : { credentials: { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') } }
    const { body } = await ask(adminAddresses[this.#nodeId - 1]!, '/metrics', options)
    return Object.values(valuesIn(body, name))[0]!
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets.splice(0)) socket.destroy()
  }

  #add(protocol: FleetProtocol, localAddress: string): Promise<string | undefined> {
    const { redisAddresses, clientAddresses } = this.#cluster
    const address = (protocol === 'redis' ? redisAddresses : clientAddresses)[this.#nodeId - 1]!
    const target = { host: hostOf(address), port: portOf(address), localAddress }
    const secureContext = this.#tls
    const socket = secureContext
      ? connectTls({ ...target, secureContext, ALPNProtocols: ALPN[protocol] })
      : createConnection(target)
    return new Promise((resolve) => {
      let received = ''
      const onServed = (): void => {
        this.#sockets.push(socket)
        resolve(undefined)
      }
      socket.on('error', () => undefined).once('close', () => resolve(received))
      if (protocol === 'grpc') return checkHealth(socket, onServed)
      socket.on('data', function onData(piece: Buffer) {
        received += piece.toString('latin1')
        if (received.length <= (protocol === 'native' ? PREFACE.length : 0) || MEMORY_IS_FULL.test(received))
          return
        socket.off('data', onData)
        onServed()
      })
      if (protocol === 'redis') return void socket.write('*1\r\n$4\r\nPING\r\n')
      socket.write(PREFACE)
      const start = { method: 'GetName', request: new Uint8Array(0), authorization: '', timeoutMs: 0 }
      new CallFrameWriter(systemClock, (bytes) => socket.write(bytes)).add(
        FRAME.open,
        1,
        CallStart.encode(start).finish(),
      )
    })
  }
}

function checkHealth(socket: Socket, onServed: () => void): void {
  connectHttp2('http://node', { createConnection: () => socket })
    .on('error', () => undefined)
    .request({
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Watch',
      'content-type': 'application/grpc',
    })
    .on('error', () => undefined)
    .once('response', onServed)
    .resume()
    .end(Buffer.alloc(5))
}
