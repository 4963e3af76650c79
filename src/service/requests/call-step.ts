import type { WorkQueue } from '../../platform/work-queue.js'
import { CALLER_LEFT } from '../../protocol/refusal.js'
import { type ConnectedClient, listenWhileWaiting } from '../access/caller.js'

/**
 * Calls `action` in a queued step of the client's connection, and settles with its outcome. If the client
 * leaves first, the step is removed to free its memory, and the promise rejects with `CALLER_LEFT`.
 */
export function inCallStep<T>(
  queue: WorkQueue,
  client: Pick<ConnectedClient, 'connection' | 'onGone'>,
  action: () => T | Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const queued = queue.add(client.connection, () => {
      stopListening()
      try {
        resolve(action())
      } catch (error) {
        reject(error)
      }
      return false
    })
    const stopListening = listenWhileWaiting(client, () => {
      queued.cancel()
      reject(CALLER_LEFT)
    })
  })
}

/**
 * Makes and encodes a response in a single step, because an unencoded response would wait in memory that no
 * limit counts. Rejects as `inCallStep` does.
 */
export function encodedInStep<Response>(
  queue: WorkQueue,
  client: Pick<ConnectedClient, 'connection' | 'onGone'>,
  { responseSerialize }: { readonly responseSerialize: (response: Response) => Buffer },
  make: () => Response,
): Promise<Buffer> {
  return inCallStep(queue, client, () => responseSerialize(make()))
}
