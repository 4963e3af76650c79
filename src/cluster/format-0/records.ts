/**
 * Converts the records of format 0. The first letter of a key gives the kind of record, whose fields have a
 * fixed order.
 */
import type { AcquireOptions, CommandReply, Mode, Refused } from '../../machine/commands/command.js'
import { type MachineRecord, readMachineRecord, writeMachineRecord } from '../../machine/records/generated.js'
import { pack, unpack } from '../../replica/msgpack.js'
import type { StateRecord } from '../../replica/ports/state-record.js'

// biome-ignore lint/suspicious/noExplicitAny: the checksum vouches for the fields, and their layout can no longer change
export type OldFields = readonly any[]

export interface OldCounters {
  at: number
  nextSession: number
  nextClaim: number
  nextToken: number
  revision: number
}

export const NO_OLD_OPTIONS = toOptions(['', false, 0, false, 0, 0, 0, null])
export const FOUND: CommandReply = { kind: 'storedResult', token: 0, data: '' }

export function convertRecord({ key, value }: StateRecord): StateRecord {
  return encodeRecord(readRecord(key, unpack(value) as OldFields))
}

export function encodeRecord(record: MachineRecord): StateRecord {
  return { key: keyOf(record), value: new Uint8Array(pack(writeMachineRecord(record))) }
}

export function keyOf(record: MachineRecord): string {
  if (record.kind === 'slot') return `slot/${record.session}.${record.number}`
  return 'id' in record ? `${record.kind}/${record.id}` : record.kind
}

/** Throws a RangeError if the key is not one of format 0. */
export function readRecord(key: string, fields: OldFields): MachineRecord {
  const [id, name, untilAt, note, token, fingerprint, data] = fields
  switch (key[0]) {
    case 'm': {
      const [, at, nextSession, nextClaim, nextToken, , , revision = 0] = fields
      return summaryOf({ at, nextSession, nextClaim, nextToken, revision })
    }
    case 's':
      return toSession(fields)
    case 'r': {
      const [session, number, seq, reply] = fields
      return { kind: 'slot', session, number, seq, hash: 0, reply: toReply(reply), refusedSeq: 0 }
    }
    case 'c':
      return toClaim(fields)
    case 'q':
      return { kind: 'cooldown', id, name, untilAt, user: '', isOfRun: false }
    case 'u':
      return { kind: 'suspension', id, name, untilAt: untilAt ?? undefined, note, by: '' }
    case 'k':
      return {
        kind: 'storedResult',
        id,
        name,
        untilAt,
        token,
        fingerprint,
        data,
        user: '',
        run: 0,
        description: '',
      }
    case 'n':
      return { kind: 'members', all: fields.map(([id, peer, client]) => ({ id, peer, client })) }
    case 'd':
      return { kind: 'disks', registered: fields.map(([node, disk]) => ({ node, disk })) }
    case 'i':
      return {
        kind: 'interventions',
        all: fields.map(([kind, name, token, session, note, at]) => ({
          kind,
          name,
          token,
          session,
          note,
          at,
        })),
      }
    default:
      throw new RangeError(`record '${key}' is not of format 0`)
  }
}

/** Returns the feature level, as format 0 numbered it, or undefined if the record is not the summary. */
export function oldLevelIn(key: string, fields: OldFields): number | undefined {
  return key === 'm' ? (fields[6] ?? 0) : undefined
}

/** The digest and the founding id are 0: the digest restarts, and the first leader assigns the id. */
export function summaryOf({ at, nextSession, nextClaim, nextToken, revision }: OldCounters): MachineRecord {
  const [kind, format, level, digest, foundingId, awaitedAfter] = [1, 1, 1, 0, 0, 0]
  const counters = [nextSession, nextClaim, nextToken, revision]
  // These are the fields of feature level 1. The reader fills in those of later levels.
  return readMachineRecord([kind, format, level, at, digest, ...counters, foundingId, awaitedAfter])!
}

/**
 * The original message is dropped, so that a node that reads a refusal from its checkpoint and a node that
 * replays it get the same record.
 */
export function refused(code: Refused['code']): Refused {
  return { kind: 'refused', code, message: 'refused before the cluster was migrated' }
}

export function toSession([id, key, ttlMs, label, openedAt, at, losses = []]: OldFields) {
  return {
    kind: 'session',
    id,
    key,
    ttlMs,
    label,
    openedAt,
    expiry: { at },
    renewedAt: 0,
    losses: losses.map(([token, note]: OldFields) => ({ kind: 'lost', token, note })),
    ended: '',
    use: 'client',
    lease: '',
    principal: { name: '', roles: [] },
  } satisfies MachineRecord
}

export function toOptions(fields: OldFields): AcquireOptions {
  const [owner, reentrant, priority, steal, upgradeToken, lockDelayMs, minHoldMs, fingerprint] = fields
  const rare = { fingerprint: fingerprint ?? undefined, traceParent: '' }
  return { owner, reentrant, priority, steal, upgradeToken, lockDelayMs, minHoldMs, ...rare }
}

function toClaim(fields: OldFields): MachineRecord {
  const [id, session, slot, seq, names, kind, label, token, since, waitUntil, extra] = fields
  const [permits, capacity, data = '', rank = 0, holdCount = 1, permitNumbers, options] = extra ?? []
  const mode: Mode = kind === 'permits' ? { kind, permits, capacity } : { kind }
  return {
    kind: 'claim',
    ...{ id, session, slot, seq, names, label, holdCount, since, data, rank, mode },
    token: token === 0 ? undefined : token,
    waitLimit: waitUntil === null ? undefined : { at: waitUntil },
    permitNumbers: permitNumbers ?? undefined,
    options: options ? toOptions(options) : NO_OLD_OPTIONS,
    keyed: undefined,
    work: undefined,
    hasBegun: false,
    offer: undefined,
    isRun: false,
  }
}

function toReply([kind, first, token, permitNumbers]: OldFields): CommandReply {
  switch (kind) {
    case 1:
      return { kind: 'granted', claim: first, token, ...(permitNumbers && { permitNumbers }) }
    case 2:
      return { kind: 'queued', claim: first }
    case 3:
      return { kind: 'released' }
    case 4:
      return { kind: 'cancelled' }
    case 6:
      return FOUND
    case 7:
      return { kind: 'done', count: first }
    default:
      return refused(first)
  }
}
