import type { RefusalError } from '../../protocol/refusal.js'
import type { ConnectedClient } from '../access/caller.js'

/** The stream to one client, whatever carries it. */
export interface ClientStream extends Pick<ConnectedClient, 'principal' | 'audit'> {
  readonly connection: object
  /** Sends a frame. The next one is sent when `onWritten` has been called. */
  send(frame: Uint8Array, onWritten: () => void): void
  /** Nothing is sent after this. Without a refusal the stream ends with OK. */
  end(refusal?: RefusalError): void
}
