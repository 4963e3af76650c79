import type { RefusalError } from '../../protocol/refusal.js'
import type { ConnectedClient } from '../access/caller.js'

/** The stream to one client, whatever carries it. */
export interface ClientStream extends Pick<ConnectedClient, 'connection' | 'principal' | 'audit'> {
  /** Sends a frame. The next one is sent when `onWritten` has been called. */
  send(frame: Uint8Array, onWritten: () => void): void
  /** Nothing is sent after this. Without a refusal the stream ends with OK. */
  end(refusal?: RefusalError): void
  /** True if the frames that wait, of its connection or of the node, are near the limit at which the connection is not read. */
  readonly isCrowded: boolean
  /** How many bytes of received frames are buffered. */
  hold(bytes: number): void
}
