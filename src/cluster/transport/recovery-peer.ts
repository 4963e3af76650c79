import type { LogStart, NodeId } from '../../../raft/index.js'
import { systemClock } from '../../platform/clock.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import type { IntactParts } from '../../replica/ports/node-disk.js'
import type { SnapshotChunk, SnapshotSource } from '../../replica/ports/snapshot.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import { FrameSocket } from './frame-socket.js'
import {
  type RecoveryRequest,
  readCheckpointResponse,
  readChunkResponse,
  readLogResponse,
  writeRecoveryRequest,
} from './generated.js'
import { encodeHello } from './hello.js'
import { FRAME_BYTES_MAX, RECOVERY_RESPONSE_MS } from './limits.js'
import type { PeerIdentity } from './peer-identity.js'

/** Placeholders for the fields of the hello that a damaged disk may have lost. */
const UNKNOWN = { configIndex: 0, level: 0, disk: 0, lastIndex: 0, foundingId: 0 }

export interface RecoveryCall {
  readonly clusterId: string
  readonly identity: PeerIdentity
  readonly from: NodeId
  readonly to: NodeId
  readonly address: string
}

/** A peer is unreachable, refuses a request, times out, or sends a malformed response. */
export class RecoveryPeerError extends Error {
  override readonly name = 'RecoveryPeerError'
}

/**
 * Reads the intact parts of a peer's disk. Every request rejects with a `RecoveryPeerError` if the peer
 * fails.
 */
export class RecoveryPeer implements IntactParts {
  readonly #socket: FrameSocket
  #awaited: { resolve(response: Buffer): void; reject(error: Error): void } | undefined

  private constructor({ address, identity, to }: RecoveryCall) {
    this.#socket = new FrameSocket(identity.connect(address, to), systemClock, {
      onFrame: (response) => this.#awaited?.resolve(response),
      onEnd: (reason) => this.#awaited?.reject(new RecoveryPeerError(reason)),
    })
    this.#socket.allowFrames(FRAME_BYTES_MAX)
  }

  /** Rejects with a `RecoveryPeerError`. */
  static async connect(call: RecoveryCall): Promise<RecoveryPeer> {
    const { clusterId, from, to } = call
    const peer = new RecoveryPeer(call)
    try {
      await peer.#exchange(encodeHello({ clusterId, from, to, address: '', ...UNKNOWN }, 'recovery'))
      return peer
    } catch (error) {
      peer.close()
      throw error
    }
  }

  async logUpTo(last: LogPosition): Promise<readonly Uint8Array[]> {
    const { newestFirst } = await this.#request({ kind: 'log', last }, readLogResponse)
    return newestFirst
  }

  /** Only the checkpoint that was opened last can be read. */
  async openCheckpoint(): Promise<SnapshotSource | undefined> {
    const { start } = await this.#request({ kind: 'checkpoint' }, readCheckpointResponse)
    return start && this.#checkpoint(start)
  }

  close(): void {
    this.#socket.destroy()
  }

  #checkpoint(start: LogStart): SnapshotSource {
    return {
      start,
      chunk: async (sequence: number): Promise<SnapshotChunk> => ({
        sequence,
        ...(await this.#request({ kind: 'chunk', sequence }, readChunkResponse)),
      }),
      close: async () => {},
    }
  }

  async #request<T>(request: RecoveryRequest, read: (tuple: unknown) => T | undefined): Promise<T> {
    const response = await this.#exchange(pack(writeRecoveryRequest(request)))
    try {
      return decode('response', unpack(response), read)
    } catch (error) {
      if (!(error instanceof FrameError)) throw error
      throw new RecoveryPeerError(`the peer sent a malformed response: ${error.message}`)
    }
  }

  async #exchange(frame: Buffer): Promise<Buffer> {
    if (!this.#socket.isOpen) throw new RecoveryPeerError('the peer closed the connection')
    const timeout = setTimeout(
      () => this.#socket.close(`the peer did not respond within ${RECOVERY_RESPONSE_MS} ms`),
      RECOVERY_RESPONSE_MS,
    )
    this.#socket.send(frame)
    return await new Promise<Buffer>((resolve, reject) => {
      this.#awaited = { resolve, reject }
    }).finally(() => clearTimeout(timeout))
  }
}
