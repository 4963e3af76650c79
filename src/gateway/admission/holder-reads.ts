import { purposeOf } from '../../protocol/call-purpose.js'
import type { KeysSnapshot, ReadKeysRequest } from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'

/**
 * Lets a holder's read pass under overload, because libraries read their key before they extend or release
 * it. If a read gets `BUSY` and the caller owns one of its keys, it is repeated with the priority of a
 * renewal.
 */
export async function readSparingHolders(
  read: (request: ReadKeysRequest) => Promise<KeysSnapshot>,
  request: ReadKeysRequest,
): Promise<KeysSnapshot> {
  try {
    return await read(request)
  } catch (error) {
    const isBusy = error instanceof RefusalError && error.code === 'BUSY'
    if (!isBusy || request.queues.length > 0 || purposeOf('readKeys', request) === 'keeps') throw error
    const { keys } = await read({ ...request, isConfirmed: false })
    if (!keys.some(({ isOwn }) => isOwn)) throw error
    return await read({ ...request, isOfHolder: true })
  }
}
