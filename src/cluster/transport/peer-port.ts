import type { Logger } from 'pino'
import type { Clock } from '../../platform/clock.js'
import type { AcceptedConnection, ConnectionLimits } from '../../platform/net/accepted-connection.js'
import { type ConnectionFigures, Listener } from '../../platform/net/listener.js'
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
  /**
   * Called after TLS, if enabled, has authenticated the sender. It must close the socket, or set its handlers
   * and send the welcome.
   */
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
  readonly #listener: Listener
  readonly #sockets = new Set<FrameSocket>()

  constructor(options: PeerPortOptions) {
    const { connectionsMax, identity, clock, logger } = options
    const { files } = identity
    this.#options = options
    this.#listener = new Listener({
      listensFor: 'peers',
      limits: limitsOf(connectionsMax),
      tls: files && { files, protocols: [PEER_PROTOCOL], isCertificateOptional: false },
      clock,
      logger,
      onConnection: (connection) => this.#open(connection),
    })
  }

  get figures(): ConnectionFigures {
    return this.#listener.figures
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#listener.listen(address)
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy()
    this.#listener.close()
  }

  #open(connection: AcceptedConnection): void {
    const { socket: source } = connection
    const { clock, logger } = this.#options
    const socket: FrameSocket = new FrameSocket(
      source,
      clock,
      { ...BEFORE_WELCOME, onFrame: (frame) => this.#greet(connection, socket, decodeHello(frame)) },
      {
        onBuffered: (bytes) => {
          connection.heldBytes += bytes
        },
        onRefused: (reason, kind) =>
          logger.warn({ reason, kind, remote: connection.key }, 'peer connection refused'),
      },
    )
    this.#sockets.add(socket)
    source.once('close', () => this.#sockets.delete(socket))
  }

  #greet(connection: AcceptedConnection, socket: FrameSocket, hello: Hello): void {
    const problem = this.#options.identity.admit(connection, hello)
    if (problem !== undefined) return socket.close(problem)
    socket.handlers = BEFORE_WELCOME
    this.#options.onHello(socket, hello)
    // From here on, the listener must not close this connection to make room for a new one.
    if (socket.isOpen) connection.retain()
  }
}

function limitsOf(connectionsMax: number): ConnectionLimits {
  return {
    connectionsMax,
    connectionsPerAddressMax: connectionsMax,
    bufferedBytesMax: PARTS_BYTES_MAX,
    bufferedBytesPerConnectionMax: 2 * FRAME_BYTES_MAX,
    silentMsMax: HELLO_MS,
    // These timeouts are not needed, because pings detect a peer that is silent or does not read.
    idleMsMax: Number.POSITIVE_INFINITY,
    writeMsMax: Number.POSITIVE_INFINITY,
  }
}
