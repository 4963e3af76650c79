/**
 * etcd's Election service. The leader is the name's holder. A native client that leads is shown as a made-up
 * key: see view.ts.
 */
import type { KeyState, KeyWrite } from '../../protocol/key-calls.js'
import { ETCD_ERRORS } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { bytesOf, nameOf, splitKey } from './key-names.js'
import { contend, swapKey } from './lock-service.js'
import { headerAt, isSameKeyValue } from './view.js'
import type { ResponseStream } from './watch-stream.js'
import { watchedHolder } from './watched-key.js'
import type {
  EtcdCampaignResponse,
  EtcdContendRequest,
  EtcdHeaderResponse,
  EtcdKeyValue,
  EtcdLeaderKey,
  EtcdLeaderRequest,
  EtcdLeaderResponse,
  EtcdProclaimRequest,
} from './wire/etcd.js'

/** A write gives up after this many conflicts with the same leader's Proclaim calls. */
const SWAPS_MAX = 16

export async function campaign(
  core: KeyCore,
  request: EtcdContendRequest,
  signal: AbortSignal,
): Promise<EtcdCampaignResponse> {
  const { id, lease, createRevision, token } = await contend(core, request, request.value, signal)
  return { header: headerAt(token), leader: { name: request.name, key: bytesOf(id), createRevision, lease } }
}

export async function proclaim(core: KeyCore, request: EtcdProclaimRequest): Promise<EtcdHeaderResponse> {
  const write = {
    kind: 'put',
    value: request.value,
    lifetime: { kind: 'unchanged' },
    isNewHolder: false,
  } as const
  const { revision, isDone } = await writeAs(core, request.leader, write, ({ isGranted }) => isGranted)
  if (!isDone) throw ETCD_ERRORS.notElected
  return { header: headerAt(revision) }
}

/** Succeeds even if the key is already gone. */
export async function resign(core: KeyCore, request: EtcdProclaimRequest): Promise<EtcdHeaderResponse> {
  const { revision } = await writeAs(core, request.leader, { kind: 'remove' }, () => true)
  return { header: headerAt(revision) }
}

export async function leader(core: KeyCore, { name }: EtcdLeaderRequest): Promise<EtcdLeaderResponse> {
  const holder = watchedHolder(nameOf(name))
  const snapshot = await core.call('readKeys', { ...holder.query, isConfirmed: true })
  const kv = holder.shown(snapshot)
  if (kv === undefined) throw ETCD_ERRORS.nobodyElected
  return { header: headerAt(snapshot.revision), kv }
}

/** Sends each leader and value that this node sees. It ends only by rejecting. */
export async function observe(
  core: KeyCore,
  { name }: EtcdLeaderRequest,
  responses: Pick<ResponseStream<EtcdLeaderResponse>, 'send'>,
  signal: AbortSignal,
): Promise<void> {
  const holder = watchedHolder(nameOf(name))
  let before: EtcdKeyValue | undefined
  for await (const snapshot of core.watch(holder.query, signal)) {
    const kv = holder.shown(snapshot)
    if (kv !== undefined && (before === undefined || !isSameKeyValue(before, kv)))
      await responses.send({ header: headerAt(snapshot.revision), kv })
    before = kv
  }
}

/** Writes the leader's key, unless it has been recreated or `mayWrite` returns false. */
async function writeAs(
  core: KeyCore,
  leaderKey: EtcdLeaderKey | undefined,
  write: KeyWrite,
  mayWrite: (state: KeyState) => boolean,
): Promise<{ readonly revision: number; readonly isDone: boolean }> {
  if (leaderKey === undefined) throw ETCD_ERRORS.leaderMissing
  const id = splitKey(nameOf(leaderKey.key))
  if (!id?.key) throw ETCD_ERRORS.notElected
  const isWritable = (state: KeyState): boolean =>
    state.createRevision > 0 && state.createRevision === leaderKey.createRevision && mayWrite(state)
  const read = (isConfirmed: boolean) => core.call('readKeys', { keys: [id], queues: [], isConfirmed })
  let seen: { readonly revision: number; readonly keys: readonly KeyState[] } = await read(false)
  if (!isWritable(seen.keys[0]!)) seen = await read(true)
  for (let swaps = 0; swaps < SWAPS_MAX; swaps++) {
    if (!isWritable(seen.keys[0]!)) return { revision: seen.revision, isDone: false }
    const reply = await swapKey(core, id, seen.keys[0]!.modRevision, write)
    if (reply.outcome === 'applied') return { revision: reply.revision, isDone: true }
    seen = reply
  }
  throw ETCD_ERRORS.tooManyRequests
}
