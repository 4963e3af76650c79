import type { RefusalError } from '../../protocol/refusal.js'
import type { ConnectedClient } from '../access/caller.js'

/** The stream to one client, independent of its protocol. */
export interface ClientStream extends Pick<ConnectedClient, 'principal' | 'audit'> {
  readonly connection: object
  /** Sends a frame. The next frame must wait until `onWritten` has been called. */
  send(frame: Uint8Array, onWritten: () => void): void
  /** Nothing is sent after this. Without a refusal the stream ends with OK. */
  end(refusal?: RefusalError): void
}
