/** What is recorded of a state machine. The recorder and the tests use the same functions, each with its own build. */
import type { Machine } from '../../src/machine/machine.js'
import { commandsOf, decodePayload } from '../../src/replica/payload.js'

export interface RecordedEntry {
  readonly payload: string
  readonly result: ReturnType<typeof applyPayload>
}

export interface RecordedLogs {
  readonly level: number
  readonly limits: object
  /** Each log begins with an empty machine, and ends with `state`. */
  readonly logs: readonly { title: string; entries: readonly RecordedEntry[]; state: object }[]
}

/** Applies a log entry as a node does. */
export function applyPayload(machine: Machine, payload: Uint8Array) {
  const { at, batches } = decodePayload(payload)
  const { replies, events } = machine.apply({ at, commands: commandsOf(batches, machine.level) })
  const { hasWorkLeft, revision, digest } = machine
  return { replies, events, hasWorkLeft, revision, digest }
}

/** The replicated state, without what a node derives from it. */
export function stateOf(machine: Machine): object {
  const { level, at, digest, revision, sessions, claims, nameAttributes, access } = machine
  return {
    counters: { level, at, digest, revision, foundingId: machine.founding.id },
    next: { session: sessions.nextId, claim: claims.nextId, token: claims.nextToken },
    sessions: byId(sessions.values()).map((session) => ({
      ...pick(session, 'id key ttlMs label openedAt losses ended principal use'),
      expiresAt: session.expiry.at,
      slots: [...session.slots.values()]
        .sort((a, b) => a.number - b.number)
        .map((slot) => pick(slot, 'number seq hash reply refusedSeq')),
    })),
    claims: byId(claims.values()).map((claim) => ({
      ...pick(
        claim,
        'id session slot seq names label holdCount since data rank permitNumbers mode options keyed work hasBegun',
      ),
      token: claim.token ?? 0,
      waitsUntil: claim.waitLimit?.at ?? 0,
    })),
    grantQueue: claims.grantQueue.ids,
    nameAttributes: byId(nameAttributes.values()).map((attribute) =>
      pick(attribute, 'kind id name untilAt user note token fingerprint data run description'),
    ),
    interventions: machine.interventions.all,
    members: byId(machine.members.all),
    disks: [...machine.disks.all].sort(([a], [b]) => a - b),
    access: { revision: access.revision, policy: access.policy },
  }
}

function byId<T extends { readonly id: number }>(items: Iterable<T>): T[] {
  return [...items].sort((a, b) => a.id - b.id)
}

function pick(object: object, keys: string): object {
  return Object.fromEntries(keys.split(' ').map((key) => [key, Reflect.get(object, key)]))
}
