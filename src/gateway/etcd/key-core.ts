import type { KEY_CALLS, KeysSnapshot, WatchKeysRequest } from '../../protocol/key-calls.js'
import type { RequestTo, ResponseOf } from '../../protocol/methods.js'

export type KeyMethod = Exclude<keyof typeof KEY_CALLS, 'watchKeys' | 'watchFreed'>

/**
 * All that the logic of the adapter needs: the key calls, in the name of one client. The gateway makes them over the
 * connection of that client, and the simulation over its network. Both fail with a `RefusalError`.
 */
export interface KeyCore {
  /** Describes the client to operators. */
  readonly label: string
  call<M extends KeyMethod>(method: M, request: RequestTo<M>): Promise<ResponseOf<M>>
  /** Resolves after the first attempt. While an attempt resolves with false, another one follows in the background. */
  keepTrying(attempt: () => Promise<boolean>): Promise<void>
  /** The responses of `watchKeys`. It ends only by throwing, which it does at once when `signal` is aborted. */
  watch(query: WatchKeysRequest, signal: AbortSignal): AsyncIterable<KeysSnapshot>
}
