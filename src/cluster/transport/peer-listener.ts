import type { Logger } from 'pino'
import type { NodeId } from '../../../raft/index.js'
import type { Clock } from '../../platform/clock.js'
import { memberName } from '../../platform/member-id.js'
import type { ConnectionFigures } from '../../platform/net/listener.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import { decodeItemsFrom } from './codec.js'
import type { FrameSocket } from './frame-socket.js'
import {
  encodeWelcome,
  type Hello,
  type HelloRefusal,
  isMeantFor,
  type Receiver,
  refusal,
  rollback,
} from './hello.js'
import { FRAME_BYTES_MAX } from './limits.js'
import type { PeerIdentity } from './peer-identity.js'
import { PeerPort } from './peer-port.js'
import type { RecoveryServer } from './recovery-server.js'

export interface PeerListenerOptions {
  readonly connectionsMax: number
  readonly identity: PeerIdentity
  readonly receiver: () => Receiver
  readonly recovery: RecoveryServer
  readonly clock: Clock
  readonly logger: Logger
  readonly onItem: (from: NodeId, item: PeerItem) => void
  readonly onHello: (hello: Hello, isAccepted: boolean) => void
  /**
   * Saves the peer's disk id. The peer is accepted when the promise resolves, or at once if undefined is
   * returned.
   */
  readonly remember: (hello: Hello) => Promise<void> | undefined
  /**
   * Called when a peer has been accepted. `onGone` follows when its connection ends, unless the peer has
   * opened a newer one.
   */
  readonly onGreeted: (hello: Hello) => void
  readonly onRoundTrip: (peer: NodeId, tookMs: number) => void
  readonly onGone: (peer: NodeId) => void
}

export class PeerListener {
  readonly #options: PeerListenerOptions
  readonly #port: PeerPort
  readonly #sockets = new Map<NodeId, FrameSocket>()

  constructor(options: PeerListenerOptions) {
    this.#options = options
    this.#port = new PeerPort({
      ...options,
      onHello: (socket, hello) =>
        hello.purpose === 'recovery' ? options.recovery.accept(socket, hello) : this.#greet(socket, hello),
    })
  }

  get figures(): ConnectionFigures {
    return this.#port.figures
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#port.listen(address)
  }

  stop(): void {
    this.#port.close()
  }

  disconnect(peer: NodeId, { reason, fenceReason }: HelloRefusal): void {
    this.#sockets.get(peer)?.close(reason, fenceReason)
  }

  breach(peer: NodeId, reason: string): void {
    const name = memberName(peer)
    this.#sockets.get(peer)?.close(`node ${name} breaks the protocol: ${reason}`, undefined, `breach ${name}`)
  }

  /**
   * Welcomes an accepted peer once its disk id is saved. The delay is safe, because a peer sends nothing
   * before the welcome.
   */
  #greet(socket: FrameSocket, hello: Hello): void {
    const isAccepted = this.#isWelcome(socket, hello)
    if (isMeantFor(hello, this.#options.receiver())) this.#options.onHello(hello, isAccepted)
    if (!isAccepted) return
    const welcome = (): void => {
      if (socket.isOpen && this.#isWelcome(socket, hello)) this.#welcome(socket, hello)
    }
    const remembered = this.#options.remember(hello)
    if (remembered === undefined) welcome()
    else remembered.then(welcome, (error) => socket.close(String(error)))
  }

  #isWelcome(socket: FrameSocket, hello: Hello): boolean {
    const receiver = this.#options.receiver()
    const refused = refusal(hello, receiver) ?? rollback(hello, receiver.peerDirectory)
    if (refused !== undefined) socket.close(refused.reason, refused.fenceReason)
    return refused === undefined
  }

  #welcome(socket: FrameSocket, hello: Hello): void {
    const { onItem, onRoundTrip, onGreeted, onGone } = this.#options
    const { from } = hello
    const older = this.#sockets.get(from)
    this.#sockets.set(from, socket)
    older?.close(`node ${memberName(from)} has opened a newer connection`)
    socket.handlers = {
      onFrame: (frame) => {
        for (const item of decodeItemsFrom(from, frame)) onItem(from, item)
      },
      onRoundTrip: (tookMs) => onRoundTrip(from, tookMs),
      onEnd: () => {
        if (this.#sockets.get(from) !== socket) return
        this.#sockets.delete(from)
        onGone(from)
      },
    }
    socket.allowFrames(FRAME_BYTES_MAX)
    socket.send(encodeWelcome())
    onGreeted(hello)
  }
}
