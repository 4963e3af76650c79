import type { Logger } from 'pino'
import type { NodeId } from '../../../raft/index.js'
import { systemClock } from '../../platform/clock.js'
import { messageOf } from '../../platform/error-message.js'
import { DamagedDiskError, FailedDiskError } from '../../replica/ports/disk-errors.js'
import type { IntactParts } from '../../replica/ports/node-disk.js'
import { ClosedSnapshotError, NoSuchChunkError, type SnapshotSource } from '../../replica/ports/snapshot.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import type { FrameSocket } from './frame-socket.js'
import {
  type RecoveryRequest,
  readRecoveryRequest,
  writeCheckpointResponse,
  writeChunkResponse,
  writeLogResponse,
} from './generated.js'
import {
  EMPTY_PEER_DIRECTORY,
  encodeWelcome,
  type Hello,
  type PeerDirectory,
  recoveryRefusal,
} from './hello.js'
import { RECOVERY_CONNECTIONS_MAX, RECOVERY_IDLE_MS } from './limits.js'
import type { PeerIdentity } from './peer-identity.js'
import { PeerPort } from './peer-port.js'

export interface RecoveryServerOptions {
  readonly clusterId: string
  readonly self: NodeId
  /** Returns the current directory. A node that is restoring its own disk has none. */
  readonly peerDirectory?: () => PeerDirectory
  readonly identity: PeerIdentity
  readonly parts: IntactParts
  readonly logger: Logger
}

/** Serves the intact parts of this node's disk to peers whose disks are damaged. */
export class RecoveryServer {
  readonly #options: RecoveryServerOptions

  constructor(options: RecoveryServerOptions) {
    this.#options = options
  }

  /** Opens a peer port that serves only recovery requests. Rejects with a `ListenError`. */
  async listen(address: string): Promise<PeerPort> {
    const port = new PeerPort({
      ...this.#options,
      connectionsMax: RECOVERY_CONNECTIONS_MAX,
      clock: systemClock,
      onHello: (socket, hello) =>
        hello.purpose === 'recovery'
          ? this.accept(socket, hello)
          : socket.close('this node is restoring its disk'),
    })
    await port.listen(address)
    return port
  }

  accept(socket: FrameSocket, hello: Hello): void {
    if (!this.#isWelcome(socket, hello)) return
    const session = new RecoverySession(socket, this.#options)
    socket.handlers = {
      // Each request is checked again, because the peer may have been removed since its hello.
      onFrame: (frame) => {
        if (this.#isWelcome(socket, hello)) session.onFrame(frame)
      },
      onEnd: () => session.onEnd(),
    }
    socket.send(encodeWelcome())
  }

  #isWelcome(socket: FrameSocket, hello: Hello): boolean {
    const { clusterId, self } = this.#options
    const peerDirectory = this.#options.peerDirectory?.() ?? EMPTY_PEER_DIRECTORY
    const refused = recoveryRefusal(hello, { clusterId, self, peerDirectory })
    if (refused !== undefined) socket.close(refused.reason)
    return refused === undefined
  }
}

class RecoverySession {
  readonly #socket: FrameSocket
  readonly #options: RecoveryServerOptions
  readonly #idle: NodeJS.Timeout
  #checkpoint: SnapshotSource | undefined
  #responding: Promise<void> | undefined

  constructor(socket: FrameSocket, options: RecoveryServerOptions) {
    this.#socket = socket
    this.#options = options
    this.#idle = setTimeout(() => socket.close(`no request within ${RECOVERY_IDLE_MS} ms`), RECOVERY_IDLE_MS)
  }

  onFrame(frame: Buffer): void {
    if (this.#responding !== undefined) throw new FrameError('a request before the response to the last one')
    this.#idle.refresh()
    this.#responding = this.#respond(decode('request', unpack(frame), readRecoveryRequest)).then(
      (response) => {
        this.#responding = undefined
        this.#socket.send(response)
      },
      (error) => this.#refuse(error),
    )
  }

  onEnd(): void {
    clearTimeout(this.#idle)
    void Promise.resolve(this.#responding).then(() => this.#checkpoint?.close())
  }

  async #respond(request: RecoveryRequest): Promise<Buffer> {
    const { parts } = this.#options
    switch (request.kind) {
      case 'log':
        return pack(writeLogResponse({ newestFirst: await parts.logUpTo(request.last) }))
      case 'checkpoint':
        await this.#checkpoint?.close()
        this.#checkpoint = undefined
        this.#checkpoint = await parts.openCheckpoint()
        return pack(writeCheckpointResponse({ start: this.#checkpoint?.start }))
      case 'chunk':
        if (this.#checkpoint === undefined) throw new FrameError('no checkpoint is open')
        return pack(writeChunkResponse(await this.#checkpoint.chunk(request.sequence)))
    }
  }

  #refuse(error: unknown): void {
    if (!EXPECTED_ERRORS.some((kind) => error instanceof kind))
      this.#options.logger.error({ err: error }, 'a recovery request failed')
    this.#socket.close(messageOf(error))
  }
}

/**
 * These errors are not logged: the request is invalid, or the data is unreadable or was replaced meanwhile.
 */
const EXPECTED_ERRORS = [FrameError, NoSuchChunkError, DamagedDiskError, FailedDiskError, ClosedSnapshotError]
