import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2'
import { connect as connectTcp, type Socket } from 'node:net'
import { afterEach } from 'node:test'
import {
  type Metadata,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js'
import { pino } from 'pino'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import type { PortConnection } from '../../../src/platform/port/connection.js'
import type { GrpcPortOptions } from '../../../src/platform/port/grpc-port.js'
import { GrpcPort, type PortFigures, type PortLimits } from '../../../src/platform/port/index.js'
import { CALL_BYTES } from '../../../src/platform/port/limits.js'
import { STEPS_PER_TURN_MAX, TURN_BUDGET_MS, UserConnection } from '../../../src/platform/work-queue.js'
import { FakeClock } from '../../fake-clock.js'
import { until } from '../../service/one-node.js'

/** For tests with clients at several addresses. */
export const WITH_ADDRESSES = { skip: process.platform !== 'linux' && 'needs the address 127.0.0.2' }

export const LIMITS: PortLimits = {
  connectionsMax: 8,
  connectionsPerAddressMax: 8,
  callsMax: 100,
  callsPerConnectionMax: 50,
  essentialPaths: new Set(),
  bufferedBytesMax: 4_000_000,
  bufferedBytesPerConnectionMax: 1_000_000,
  messageBytesMax: () => 500_000,
  silentMsMax: 10_000,
  idleMsMax: 60_000,
  messageMsMax: 10_000,
  untakenMsMax: 30_000,
  pingMs: 600_000,
}

/** Buffers in which this many calls can wait for their requests. */
export function roomFor(calls: number): Partial<PortLimits> {
  const bytes = LIMITS.bufferedBytesMax + calls * CALL_BYTES
  return { bufferedBytesMax: bytes, bufferedBytesPerConnectionMax: bytes }
}

/** Limits with which this many connections can have calls. A port keeps some places for new ones. */
export function placesFor(connections: number): Partial<PortLimits> {
  return { connectionsMax: 2 * connections, connectionsPerAddressMax: 2 * connections }
}

const asItIs = (bytes: Buffer): Buffer => bytes
const method = (name: string, isStream: boolean) => ({
  path: `/test.Port/${name}`,
  requestStream: isStream,
  responseStream: isStream,
  requestSerialize: asItIs,
  requestDeserialize: asItIs,
  responseSerialize: asItIs,
  responseDeserialize: asItIs,
})

type PortSecurity = Pick<GrpcPortOptions, 'credentials' | 'refusalWithoutCertificate'>

/** A port with small limits and a fake clock, and clients that can violate the protocol. */
export class TestPort {
  readonly clock = new FakeClock()
  readonly logged: string[] = []
  readonly address: string
  /** Those that calls of `Listen` have received. */
  messages = 0
  /** However fast this machine is, each step takes as long as a turn may last. */
  stepMs = TURN_BUDGET_MS
  /** Called for each call of `Wait`, which gets no reply. */
  onWait: (headers: Metadata) => void = () => undefined
  /** Called for each call of `Bytes`. */
  onBytes: () => void = () => undefined
  /** Called for each call of `Listen`, whose handler is otherwise ready. */
  onListen: (call: ServerDuplexStream<Buffer, Buffer>) => void = () => undefined
  /** Called when a client starts a call of `Listen`, and when it ends one. */
  onStart: () => void = () => undefined
  onEnd: () => void = () => undefined
  readonly #port: GrpcPort
  readonly #closing: (() => void)[] = []
  #turnMs = 0

  private constructor(address: string, limits: Partial<PortLimits>, security: PortSecurity) {
    this.address = address
    this.#port = new GrpcPort({
      limits: { ...LIMITS, ...limits },
      ...security,
      refused: (code, reason) => ({ code: status.UNAVAILABLE, details: `${code}: ${reason}` }),
      clock: this.clock,
      turnNowMs: () => (this.#turnMs += this.stepMs),
      logger: pino({ level: 'info' }, { write: (line: string) => this.logged.push(line) }),
      listensFor: 'tests',
    })
    const service = {
      bytes: method('Bytes', false),
      wait: method('Wait', false),
      listen: method('Listen', true),
    }
    const listen = (call: ServerDuplexStream<Buffer, Buffer>): void => {
      this.onStart()
      call.on('data', (message: Buffer) => {
        this.messages++
        call.write(Buffer.from(String(message.length)))
      })
      call.on('error', () => undefined)
      call.on('end', () => {
        this.onEnd()
        call.end()
      })
      this.onListen(call)
    }
    this.#port.addPublicService({ public: method('Public', true) }, { public: listen })
    this.#port.addService(service, {
      /** Replies with the requested number of bytes. */
      bytes: (call: ServerUnaryCall<Buffer, Buffer>, reply: sendUnaryData<Buffer>) => {
        this.onBytes()
        reply(null, Buffer.alloc(Number(call.request.toString())))
      },
      wait: ({ metadata }: ServerUnaryCall<Buffer, Buffer>) => this.onWait(metadata),
      /** Replies to each message with its length. */
      listen,
    })
  }

  static async start(limits: Partial<PortLimits> = {}, security: PortSecurity = {}): Promise<TestPort> {
    const [address] = await freeAddresses(1)
    const port = new TestPort(address!, limits, security)
    await port.#port.listen(address!)
    return port
  }

  get connections(): GrpcPort['connections'] {
    return this.#port.connections
  }

  get figures(): PortFigures {
    return this.#port.figures
  }

  /** Makes the current step take this much longer. */
  spend(ms: number): void {
    this.#turnMs += ms
  }

  connectionOf(client: { readonly socket: Socket }): PortConnection | undefined {
    return this.connections.get(`${client.socket.localAddress}:${client.socket.localPort}`)
  }

  /** From now on, the steps of the `InputQueue` wait. The returned function runs the next one, as soon as there is one. */
  holdInput(): () => Promise<void> {
    const steps: (() => void)[] = []
    this.connections.scheduleInput = (_connection, _lane, step) => void steps.push(step)
    return async () => {
      await until(() => steps.length > 0)
      steps.shift()!()
    }
  }

  /** Until it stops, the port has so much work for other connections from this address that a connection gets one turn in `others`. */
  crowd(others = 100): void {
    const { work } = this.#port.connections
    let isStopped = false
    this.#closing.push(() => {
      isStopped = true
    })
    for (let k = 0; k < others; k++) {
      work.add(new UserConnection('address 127.0.0.1'), () => {
        work.spend(STEPS_PER_TURN_MAX)
        return !isStopped
      })
    }
  }

  /** A TCP connection that sends nothing. Other addresses than the default exist only on Linux. */
  async silent(localAddress = '127.0.0.1'): Promise<Socket> {
    const [host, port] = this.address.split(':')
    const socket = connectTcp({ port: Number(port), host, localAddress })
    socket.on('error', () => undefined)
    socket.resume()
    this.#closing.push(() => socket.destroy())
    await once(socket, 'connect')
    return socket
  }

  async client(): Promise<RawClient> {
    const session = connectHttp2(`http://${this.address}`)
    session.on('error', () => undefined)
    this.#closing.push(() => session.destroy())
    await once(session, 'remoteSettings')
    return new RawClient(session)
  }

  /** Waits for a turn, so that no session is reading: Node.js 20 would access streams that it has freed. */
  async stop(): Promise<void> {
    await new Promise(setImmediate)
    for (const close of this.#closing) close()
    this.#port.close()
  }
}

export class RawClient {
  readonly closed: Promise<unknown>
  readonly #session: ClientHttp2Session

  constructor(session: ClientHttp2Session) {
    this.#session = session
    // An error comes first if the port had not read everything.
    this.closed = new Promise((resolve) => session.once('close', resolve))
  }

  get socket(): Socket {
    return this.#session.socket
  }

  destroy(): void {
    this.#session.destroy()
  }

  get isClosed(): boolean {
    return this.#session.destroyed
  }

  call(name: string, headers: Record<string, string> = {}): RawCall {
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': `/test.Port/${name}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    })
    return new RawCall(stream)
  }
}

export class RawCall {
  readonly stream: ClientHttp2Stream
  /** The gRPC status and its message, or 'closed'. */
  readonly status: Promise<string>

  constructor(stream: ClientHttp2Stream) {
    this.stream = stream
    stream.on('error', () => undefined)
    this.status = new Promise((resolve) => {
      const take = (headers: Record<string, unknown>): void => {
        if (headers['grpc-status'] === undefined) return
        const text = decodeURIComponent(String(headers['grpc-message'] ?? ''))
        resolve(`${status[Number(headers['grpc-status'])]} ${text}`)
      }
      stream.on('response', take)
      stream.on('trailers', take)
      stream.on('close', () => resolve('closed'))
    })
  }

  /** Reads the reply. */
  read(): this {
    this.stream.resume()
    return this
  }

  /** Sends a message. It is incomplete if `lengthBytes`, the length in its header, is greater than its own. */
  send(message: Buffer, lengthBytes = message.length, flag = 0): this {
    const head = Buffer.from([flag, 0, 0, 0, 0])
    head.writeUInt32BE(lengthBytes, 1)
    this.stream.write(Buffer.concat([head, message]))
    return this
  }

  end(): this {
    this.stream.end()
    return this
  }
}

/** Returns a function that starts ports. They are stopped after each test of the file. */
export function portsForTests(): typeof TestPort.start {
  const ports: TestPort[] = []
  afterEach(async () => {
    await Promise.all(ports.splice(0).map((port) => port.stop()))
  })
  return async (limits, security) => {
    const port = await TestPort.start(limits, security)
    ports.push(port)
    return port
  }
}
