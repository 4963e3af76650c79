/** A model of `concurrency.Mutex` and `concurrency.Election` of etcd's Go client, version 3.4: the same requests, the same conclusions. */
import { asEtcdError } from '../../../src/gateway/etcd/etcd-error.js'
import type { KeyCore } from '../../../src/gateway/etcd/key-core.js'
import { range, txn } from '../../../src/gateway/etcd/txn.js'
import { WatchStream } from '../../../src/gateway/etcd/watch-stream.js'
import {
  EtcdCompare,
  EtcdCompared,
  EtcdEventType,
  type EtcdOperation,
  EtcdPutRequest,
  EtcdRangeRequest,
  type EtcdRangeResponse,
  EtcdSortOrder,
  EtcdSortTarget,
  EtcdWatchCreation,
  type EtcdWatchResponse,
} from '../../../src/gateway/etcd/wire/etcd.js'
import { CALLER_LEFT, STATUS } from '../../../src/protocol/refusal.js'

const NOTHING = Buffer.alloc(0)
const ANY_RANGE = EtcdRangeRequest.decode(NOTHING)

export interface RecipeParts {
  readonly core: KeyCore
  readonly name: string
  readonly lease: string
  readonly signal: AbortSignal
  /** Before a call that is repeated. */
  readonly pause: () => Promise<void>
  readonly onWaiting: (key: string) => void
}

export function recipeKey({ name, lease }: Pick<RecipeParts, 'name' | 'lease'>): Buffer {
  return Buffer.from(`${name}/${BigInt(lease).toString(16)}`)
}

/** Resolves when the client believes that it holds the lock, with the revision of the response that made it believe so. */
export async function lockByRecipe(parts: RecipeParts, kind: 'mutex' | 'election'): Promise<number> {
  const { core, name, lease } = parts
  const key = recipeKey(parts)
  const put: EtcdOperation = {
    request: { $case: 'put', value: { ...EtcdPutRequest.decode(NOTHING), key, lease } },
  }
  const get = (value: EtcdRangeRequest): EtcdOperation => ({ request: { $case: 'range', value } })
  const owner = kind === 'mutex' ? [get(byCreation(name, EtcdSortOrder.ASCEND, 0))] : []
  const { header, succeeded, results } = await txn(core, {
    compares: [{ ...EtcdCompare.decode(NOTHING), key, target: EtcdCompared.CREATE }],
    success: [put, ...owner],
    failure: [get({ ...ANY_RANGE, key }), ...owner],
  })
  const found = (k: number) => (results[k]!.response!.value as EtcdRangeResponse).kvs[0]
  const own = succeeded ? header!.revision : found(0)!.createRevision
  if (kind === 'mutex' && (found(1)?.createRevision ?? own) === own) return header!.revision
  for (;;) {
    const { header, kvs } = await repeated(parts, () =>
      range(core, byCreation(name, EtcdSortOrder.DESCEND, own - 1)),
    )
    if (kvs[0] === undefined) return header!.revision
    parts.onWaiting(kvs[0].key.toString())
    await repeated(parts, () => deletionOf(parts, kvs[0]!.key, header!.revision))
  }
}

function byCreation(name: string, sortOrder: EtcdSortOrder, maxCreateRevision: number): EtcdRangeRequest {
  const [key, rangeEnd] = [Buffer.from(`${name}/`), Buffer.from(`${name}0`)]
  return {
    ...ANY_RANGE,
    key,
    rangeEnd,
    limit: '1',
    sortTarget: EtcdSortTarget.CREATE,
    sortOrder,
    maxCreateRevision,
  }
}

async function deletionOf({ core, signal }: RecipeParts, key: Buffer, startRevision: number): Promise<void> {
  let stream: WatchStream | undefined
  let onAbort = (): void => undefined
  try {
    await new Promise<void>((resolve, reject) => {
      const send = async ({ events, canceled }: EtcdWatchResponse): Promise<void> => {
        if (canceled) reject(CALLER_LEFT)
        if (events.some(({ type }) => type === EtcdEventType.DELETE)) resolve()
      }
      onAbort = () => reject(CALLER_LEFT)
      signal.addEventListener('abort', onAbort)
      stream = new WatchStream(core, { send, fail: reject })
      const value = { ...EtcdWatchCreation.decode(NOTHING), key, startRevision }
      void stream.handle({ request: { $case: 'create', value } })
    })
  } finally {
    signal.removeEventListener('abort', onAbort)
    stream?.close()
  }
}

/** The client repeats reads and watches while the cluster is unavailable. */
export async function repeated<T>(
  { signal, pause }: Pick<RecipeParts, 'signal' | 'pause'>,
  call: () => Promise<T>,
): Promise<T> {
  for (;;) {
    if (signal.aborted) throw CALLER_LEFT
    try {
      return await call()
    } catch (error) {
      if (asEtcdError(error)?.status !== STATUS.UNAVAILABLE) throw error
      await pause()
    }
  }
}
