/** Converts between the messages of the Redis and etcd adapters and the keys in the state machine. */
import type { KeyStep, Principal } from '../../machine/commands/command.js'
import { checkCount, checkInteger, checkText } from '../../machine/commands/fields.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { limitReached } from '../../machine/commands/refusals.js'
import { denialOfKey } from '../../machine/keys/key-permissions.js'
import type { KeyView } from '../../machine/keys/key-views.js'
import { ttlLeftMs } from '../../machine/sessions/renewals.js'
import {
  ABSENT,
  KEY_LIMITS,
  type KeyId,
  type KeyState,
  type KeysQuery,
  type KeysSnapshot,
  type QueueQuery,
  type QueueState,
  type SwappedKey,
} from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Replica } from '../../replica/replica.js'

const NO_BYTES = Buffer.alloc(0)
const NO_KEY = {
  modRevision: ABSENT,
  createRevision: 0,
  version: 0,
  value: undefined,
  isGranted: false,
  token: 0,
  lease: '',
  ttlLeftMs: undefined,
  isOwn: false,
} as const
const NO_PUT = { value: undefined, isBinary: false, lease: '', ttlMs: undefined } as const

/** @throws RefusalError */
export function toStep({ name, key, seen, write }: SwappedKey): KeyStep {
  if (write?.kind !== 'put') return { name, key, seen, action: write?.kind ?? 'compare', ...NO_PUT }
  const { lifetime } = write
  // Reject a TTL of 0 and an empty lease here. The machine would read them as "no expiry" and "keep the
  // present lease".
  const problem =
    lifetime.kind === 'ttl'
      ? checkInteger('the TTL in ms', lifetime.ttlMs, 1, KEY_LIMITS.keyTtlMsMax)
      : lifetime.kind === 'lease'
        ? checkText('lease', lifetime.lease, 1, LIMITS.leaseIdBytesMax)
        : undefined
  if (problem !== undefined) throw RefusalError.of(problem)
  const text = write.value?.toString('utf8')
  // Invalid UTF-8 decodes to U+FFFD, which the data of a claim may not contain, so such a value is stored as
  // base64.
  const isBinary = text?.includes('\ufffd') ?? false
  return {
    name,
    key,
    seen,
    action: write.isNewHolder ? 'succeed' : 'put',
    value: isBinary ? write.value!.toString('base64') : text,
    isBinary,
    lease: lifetime.kind === 'lease' ? lifetime.lease : '',
    ttlMs: lifetime.kind === 'ttl' ? lifetime.ttlMs : lifetime.kind === 'forever' ? 0 : undefined,
  }
}

/** @throws RefusalError if the query exceeds a size limit */
export function checkQuery({ keys, queues }: KeysQuery): void {
  const checkName = (name: string) => checkText('name', name, 1, LIMITS.nameBytesMax)
  let problem =
    checkCount('keys', keys.length, 0, KEY_LIMITS.keysMax) ??
    checkCount('queues', queues.length, 0, KEY_LIMITS.queuesMax)
  for (const { name, key } of keys)
    problem ??= checkName(name) ?? checkText('key', key, 0, LIMITS.queueKeyBytesMax)
  for (const { name, limit } of queues)
    problem ??= checkName(name) ?? checkInteger('limit', limit, 0, KEY_LIMITS.listedMax)
  if (problem !== undefined) throw RefusalError.of(problem)
}

/**
 * Reads the keys and queues from this node's current state, as far as the principal may see them. @throws
 * RefusalError
 */
export function snapshotOf(
  replica: Pick<Replica, 'machine' | 'clusterNow'>,
  principal: Principal,
  { keys, queues }: KeysQuery,
): KeysSnapshot {
  const reader = new KeyReader(replica, principal)
  return {
    revision: replica.machine.revision,
    keys: keys.map((id) => reader.key(id)),
    queues: queues.map((query) => reader.queue(query)),
  }
}

class KeyReader {
  readonly #machine: Replica['machine']
  readonly #now: number
  readonly #principal: Principal
  #bytes = 0

  constructor(replica: Pick<Replica, 'machine' | 'clusterNow'>, principal: Principal) {
    this.#machine = replica.machine
    this.#now = replica.clusterNow()
    this.#principal = principal
  }

  key({ name, key }: KeyId): KeyState {
    const { access, keys } = this.#machine
    const denied = denialOfKey(this.#machine, this.#principal, { name, key })
    if (denied !== undefined) throw RefusalError.of(denied)
    const view = keys.get(name, key)
    if (view === undefined) return { key, ...NO_KEY, modRevision: keys.modRevisionOf(name, key) }
    const isShown =
      view.user === this.#principal.name || access.rules.authorize(this.#principal, 'read', name).isAllowed
    return this.#state(view, isShown)
  }

  queue({ name, order, createRevisionMax, limit, prefixEnd }: QueueQuery): QueueState {
    const denied = this.#machine.access.rules.check(this.#principal, 'read', [name])
    if (denied !== undefined) throw RefusalError.of(denied)
    const { keys, hasMore, count, isFree, isHeldByOldest, holder } = this.#machine.keys.queue(name, {
      isNewestFirst: order === 'newestFirst',
      createRevisionMax: createRevisionMax || Number.MAX_SAFE_INTEGER,
      limit,
    })
    const hasGate = !isFree && !isHeldByOldest
    const holderData =
      hasGate && holder ? this.#value(holder.data, holder.keyed?.isBinary ?? false) : NO_BYTES
    const isVisible = (other: string, key: string): boolean =>
      denialOfKey(this.#machine, this.#principal, { name: other, key }) === undefined
    const hasOthers =
      prefixEnd !== undefined && this.#machine.keys.hasLeasedKeyBelow(name, prefixEnd, isVisible)
    return {
      keys: keys.map((view) => this.#state(view, true)),
      hasMore,
      count,
      isFree,
      hasGate,
      holderData,
      hasOthers,
    }
  }

  #state(view: KeyView, isShown: boolean): KeyState {
    const { key, modRevision, createRevision, version, token } = view
    return {
      key,
      modRevision,
      createRevision,
      version,
      value: isShown ? this.#value(view.data, view.isBinary) : undefined,
      isGranted: token !== undefined,
      token: isShown ? (token ?? 0) : 0,
      lease: isShown ? view.lease : '',
      ttlLeftMs: ttlLeftMs(view, this.#now),
      isOwn: view.user === this.#principal.name,
    }
  }

  #value(data: string, isBinary: boolean): Buffer {
    const value = Buffer.from(data, isBinary ? 'base64' : 'utf8')
    this.#bytes += value.length
    if (this.#bytes <= KEY_LIMITS.readBytesMax) return value
    throw RefusalError.of(
      limitReached('bytes of values in one read', KEY_LIMITS.readBytesMax, 'read fewer keys'),
    )
  }
}
