import type { KEY_CALLS, KeysSnapshot, WatchKeysRequest } from '../../protocol/key-calls.js'
import type { RequestTo, ResponseOf } from '../../protocol/methods.js'

export type KeyMethod = Exclude<keyof typeof KEY_CALLS, 'watchKeys' | 'watchFreed'>

/**
 * The key calls that the etcd adapter makes on behalf of one client. The gateway and the simulation each
 * implement them. They fail with a `RefusalError`.
 */
export interface KeyCore {
  readonly label: string
  call<M extends KeyMethod>(method: M, request: RequestTo<M>): Promise<ResponseOf<M>>
  /**
   * Repeats `attempt` until it resolves with true. Only the first attempt is awaited; the rest run in the
   * background.
   */
  keepTrying(attempt: () => Promise<boolean>): Promise<void>
  /** Yields the responses of `watchKeys`. It ends only by throwing, at once if `signal` is aborted. */
  watch(query: WatchKeysRequest, signal: AbortSignal): AsyncIterable<KeysSnapshot>
}
