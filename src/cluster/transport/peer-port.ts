import type { Socket } from 'node:net'
import type { Logger } from 'pino'
import type { Clock } from '../../platform/clock.js'
import {
  Acceptor,
  type ConnectionFigures,
  type ConnectionLimits,
  Connections,
  type PortConnection,
} from '../../platform/port/index.js'
import { FrameError } from './frame-error.js'
import { type FrameHandlers, FrameSocket } from './frame-socket.js'
import { decodeHello, type Hello } from './hello.js'
import { FRAME_BYTES_MAX, HELLO_MS, PARTS_BYTES_MAX } from './limits.js'
import { PEER_PROTOCOL, type PeerIdentity } from './peer-identity.js'

export interface PeerPortOptions {
  readonly connectionsMax: number
  readonly identity: PeerIdentity
  readonly clock: Clock
  readonly logger: Logger
  /** With TLS, the sender has proven who it is. The socket is to be closed, or to get handlers and the welcome. */
  readonly onHello: (socket: FrameSocket, hello: Hello) => void
}

const BEFORE_WELCOME: FrameHandlers = {
  onFrame: () => {
    throw new FrameError('nothing may be sent between hello and welcome')
  },
  onEnd: () => undefined,
}

/** The port where peers connect to this node. It handles each connection up to its hello. */
export class PeerPort {
  readonly #options: PeerPortOptions
  readonly #connections: Connections
  readonly #acceptor: Acceptor
  readonly #sockets = new Set<FrameSocket>()

  constructor(options: PeerPortOptions) {
    const { connectionsMax, identity, clock, logger } = options
    const { files } = identity
    this.#options = options
    this.#connections = new Connections({
      limits: limitsOf(connectionsMax),
      clock,
      logger,
      listensFor: 'peers',
    })
    this.#acceptor = new Acceptor(
      this.#connections,
      files && { files, isCertificateOptional: false, protocol: PEER_PROTOCOL, clock },
      (connection, socket) => this.#open(connection, socket),
      { hasLargeReads: true },
    )
  }

  get figures(): ConnectionFigures {
    return this.#connections.figures
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#acceptor.listen(address, 'peers')
  }

  close(): void {
    this.#acceptor.stop()
    for (const socket of this.#sockets) socket.destroy()
    this.#connections.close()
  }

  #open(connection: PortConnection, source: Socket): void {
    const { clock, logger } = this.#options
    const socket: FrameSocket = new FrameSocket(
      source,
      clock,
      { ...BEFORE_WELCOME, onFrame: (frame) => this.#greet(connection, socket, decodeHello(frame)) },
      {
        onBuffered: (bytes) => this.#connections.countReceived(connection, bytes),
        onRefused: (reason, kind) =>
          logger.warn({ reason, kind, remote: connection.key }, 'peer connection refused'),
      },
    )
    this.#sockets.add(socket)
    source.once('close', () => this.#sockets.delete(socket))
  }

  #greet(connection: PortConnection, socket: FrameSocket, hello: Hello): void {
    const problem = this.#options.identity.problemOf(connection.certificate, hello.from)
    if (problem !== undefined) return socket.close(problem)
    socket.handlers = BEFORE_WELCOME
    this.#options.onHello(socket, hello)
    // Until now, it would have been closed to make room for a new connection.
    if (socket.isOpen) this.#connections.messageReceived(connection)
  }
}

function limitsOf(connectionsMax: number): ConnectionLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: connectionsMax,
    bufferedBytesMax: PARTS_BYTES_MAX,
    bufferedBytesPerConnectionMax: 2 * FRAME_BYTES_MAX,
    silentMsMax: HELLO_MS,
  }
}
