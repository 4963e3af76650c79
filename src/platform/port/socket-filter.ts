import type { Socket } from 'node:net'
import { Duplex, type DuplexOptions } from 'node:stream'

/** A stream in front of a socket. Writes pass through unchanged; a subclass decides what its reader gets, and when. */
export abstract class SocketFilter extends Duplex {
  protected readonly source: Socket

  constructor(source: Socket, options?: DuplexOptions) {
    super(options)
    this.source = source
  }

  override _write(chunk: Buffer, _: BufferEncoding, callback: (error?: Error | null) => void): void {
    this.source.write(chunk, callback)
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.source.end(callback)
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.source.destroy()
    callback(error)
  }
}
