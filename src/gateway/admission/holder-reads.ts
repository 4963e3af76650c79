import { purposeOf } from '../../protocol/call-purpose.js'
import type { KeysSnapshot, ReadKeysRequest } from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'

/**
 * Libraries read their key before they extend or release it, and such a read looks like any other. So if a read is
 * refused with `BUSY`, and the caller owns one of its keys, it is repeated as a call that keeps.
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
