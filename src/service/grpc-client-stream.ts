import { Metadata, type ServerDuplexStream } from '@grpc/grpc-js'
import { grpcStatus, type RefusalError, toRefusal } from '../protocol/refusal.js'
import type { BeginAudit } from './audit.js'
import type { ClientIdentity } from './client-identity.js'
import type { ClientStream } from './client-stream.js'
import { readingSwitch } from './reading-switch.js'
import { statusDetails } from './status-details.js'

/** Frames, encoded both ways. */
export type AttachCall = ServerDuplexStream<Buffer, Buffer>

/** The connection of a call, which it shares with others. */
export interface SharedConnection {
  readonly connection: ClientStream['connection']
  readonly principal: ClientIdentity
  readonly audit: BeginAudit | undefined
  /** This many more bytes of frames are buffered than before, or fewer if it is negative. */
  readonly onHeld: (more: number) => void
  readonly isCrowded: () => boolean
}

/** One Attach call of gRPC. */
export class GrpcClientStream implements ClientStream {
  readonly connection: unknown
  readonly setReading: (isWanted: boolean) => void
  readonly #call: AttachCall
  readonly #shared: SharedConnection
  #held = 0

  constructor(call: AttachCall, shared: SharedConnection) {
    this.connection = shared.connection
    this.#call = call
    this.#shared = shared
    this.setReading = readingSwitch(call)
  }

  get principal(): ClientIdentity {
    return this.#shared.principal
  }

  get audit(): BeginAudit | undefined {
    return this.#shared.audit
  }

  get isCrowded(): boolean {
    return this.#shared.isCrowded()
  }

  hold(bytes: number): void {
    if (bytes === this.#held) return
    this.#shared.onHeld(bytes - this.#held)
    this.#held = bytes
  }

  send(frame: Uint8Array, onWritten: () => void): void {
    const { buffer, byteOffset, byteLength } = frame
    this.#call.write(Buffer.from(buffer, byteOffset, byteLength), onWritten)
  }

  end(refusal?: RefusalError): void {
    if (refusal === undefined) this.#call.end()
    else this.#call.emit('error', grpcError(refusal))
  }
}

/** The refusal as the error that gRPC makes a status of. */
export function grpcError(refusal: RefusalError) {
  const { code, message } = refusal
  const grpcCode = grpcStatus(code)
  const metadata = new Metadata()
  metadata.set('lockkeeper-code', code)
  metadata.set('grpc-status-details-bin', statusDetails(grpcCode, toRefusal(refusal)))
  // gRPC fails to encode half of a character, and the process would end.
  return { code: grpcCode, details: message.replace(/\p{Cs}/gu, '\ufffd'), metadata }
}
