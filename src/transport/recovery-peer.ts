import { once } from 'node:events'
import { Client, type ClientDuplexStream, Metadata } from '@grpc/grpc-js'
import type { LogStart, NodeId } from '../../raft/index.js'
import { grpcTarget } from '../dns/grpc-target.js'
import type { LogPosition } from '../replica/ports/log-store.js'
import type { IntactParts } from '../replica/ports/node-disk.js'
import type { SnapshotChunk, SnapshotSource } from '../replica/ports/snapshot.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import {
  type RecoveryRequest,
  readCheckpointResponse,
  readChunkResponse,
  readLogResponse,
  writeRecoveryRequest,
} from './generated.js'
import { encodeHello } from './hello.js'
import { RECOVERY_RESPONSE_MS } from './limits.js'
import type { PeerIdentity } from './peer-identity.js'
import { CHANNEL_OPTIONS, RECOVERY } from './service.js'

/** A damaged disk may not contain any of this. */
const UNKNOWN = { configIndex: 0, level: 0, disk: 0, lastIndex: 0, foundingId: 0 }

export interface RecoveryCall {
  readonly clusterId: string
  readonly identity: PeerIdentity
  readonly from: NodeId
  readonly to: NodeId
  /** 'host:port' of the peer. */
  readonly address: string
}

/** A peer can't be reached, refuses, does not respond in time, or not as expected. */
export class RecoveryPeerError extends Error {
  override readonly name = 'RecoveryPeerError'
}

/** What a peer has on its disk. Every request rejects with a `RecoveryPeerError` if the peer fails. */
export class RecoveryPeer implements IntactParts {
  readonly #client: Client
  readonly #stream: ClientDuplexStream<Buffer, Buffer>
  #isClosed = false

  private constructor({ address, identity, to }: RecoveryCall) {
    this.#client = new Client(grpcTarget(address), identity.credentialsFor(to), CHANNEL_OPTIONS)
    const { path, requestSerialize, responseDeserialize } = RECOVERY
    this.#stream = this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      new Metadata(),
    )
    // The request in progress rejects with the reason, and later ones because the stream is closed.
    const close = (): void => {
      this.#isClosed = true
    }
    this.#stream.on('error', close)
    this.#stream.on('end', close)
  }

  /** Rejects with a `RecoveryPeerError`. */
  static async connect(call: RecoveryCall): Promise<RecoveryPeer> {
    const { clusterId, from, to } = call
    const peer = new RecoveryPeer(call)
    try {
      await peer.#exchange(encodeHello({ clusterId, from, to, address: '', ...UNKNOWN }))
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
    this.#stream.cancel()
    this.#client.close()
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
    if (this.#isClosed) throw closedByPeer()
    const over = new AbortController()
    const { signal } = over
    const timeout = setTimeout(
      () => over.abort(new RecoveryPeerError(`the peer did not respond within ${RECOVERY_RESPONSE_MS} ms`)),
      RECOVERY_RESPONSE_MS,
    )
    const ended = once(this.#stream, 'end', { signal }).then(() => Promise.reject(closedByPeer()))
    const responded = once(this.#stream, 'data', { signal })
    this.#stream.write(frame)
    try {
      const [response] = await Promise.race([responded, ended])
      return response as Buffer
    } catch (error) {
      throw asPeerError(signal.aborted ? signal.reason : error)
    } finally {
      clearTimeout(timeout)
      over.abort()
    }
  }
}

function closedByPeer(): RecoveryPeerError {
  return new RecoveryPeerError('the peer closed the connection')
}

/** What else the stream emits is a status of gRPC. */
function asPeerError(error: Error): RecoveryPeerError {
  return error instanceof RecoveryPeerError ? error : new RecoveryPeerError(error.message, { cause: error })
}
