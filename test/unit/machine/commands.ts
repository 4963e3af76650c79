import { isDeepStrictEqual } from 'node:util'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type {
  Acquire,
  AcquireAny,
  AcquireOptions,
  Cancel,
  Command,
  CommandReply,
  EntryCommands,
  GrantedReply,
  Release,
  Resize,
} from '../../../src/machine/commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import type { NamesQuery } from '../../../src/machine/inspection/views.js'
import { type EntryResult, Machine } from '../../../src/machine/machine.js'

/** Short ways to write commands. By habit of these tests, session n was opened with key 100 + n. */
export const EXCLUSIVE = { kind: 'exclusive' } as const
export const SHARED = { kind: 'shared' } as const

/**
 * The last level at which tokens are 1, 2, 3, so that tests can name them. For native claims, level 3 differs in nothing
 * but their numbers: `twin.test.ts` compares all levels with one model.
 */
export const COUNTING_LEVEL = 2

export const RAISE: Command = { op: 'raiseFeatureLevel', level: FEATURE_LEVEL }

export function open(key: number, ttlMs = 10_000): Command {
  return { op: 'openSession', key, ttlMs, label: `client ${key}`, principal: DEFAULT_PRINCIPAL }
}

/** Of a client that may read everything. */
export function namesQuery(prefix: string, after: string, limit: number): NamesQuery {
  return { prefix, after, limit, principal: DEFAULT_PRINCIPAL }
}

export function keepAlive(session: number, key = 100 + session): Command {
  return { op: 'keepAlive', session, key }
}

export function close(session: number, key = 100 + session): Command {
  return { op: 'closeSession', session, key }
}

/** In slot 0 with seq 1, on the name `door`, for as long as the session lives. */
export function acquire(session: number, rest: Partial<Omit<Acquire, 'op'>> = {}): Acquire {
  const request = { session, key: 100 + session, slot: 0, seq: 1 }
  return {
    op: 'acquire',
    ...request,
    names: ['door'],
    mode: EXCLUSIVE,
    waitMs: undefined,
    label: '',
    data: '',
    options: DEFAULT_ACQUIRE_OPTIONS,
    ...rest,
  }
}

export function acquireAny(session: number, names: readonly string[], count: number, seq = 1): AcquireAny {
  const each = { label: '', owner: '', lockDelayMs: 0, minHoldMs: 0, traceParent: '' }
  return { op: 'acquireAny', session, key: 100 + session, slot: 0, seq, names, count, ...each }
}

/** In slot 2. Without a capacity, it unsets it. */
export function resize(session: number, name: string, capacity: number | undefined, seq = 1): Resize {
  return {
    op: 'resize',
    session,
    key: 100 + session,
    slot: 2,
    seq,
    name,
    capacity,
    unset: capacity === undefined,
  }
}

/** As commands are read from the log. */
export function options(other: Partial<AcquireOptions>): AcquireOptions {
  const all = { ...DEFAULT_ACQUIRE_OPTIONS, ...other }
  return isDeepStrictEqual(all, DEFAULT_ACQUIRE_OPTIONS) ? DEFAULT_ACQUIRE_OPTIONS : all
}

/** In slot 1 with seq 1. */
export function release(session: number, token: number, rest: Partial<Omit<Release, 'op'>> = {}): Release {
  const request = { session, key: 100 + session, slot: 1, seq: 1 }
  return { op: 'release', ...request, token, successor: 0, cooldownMs: 0, result: undefined, ...rest }
}

export function cancel(session: number, rest: Partial<Omit<Cancel, 'op'>> = {}): Cancel {
  return { op: 'cancel', session, key: 100 + session, slot: 0, seq: 1, ...rest }
}

export function granted(claim: number, token: number): GrantedReply {
  return { kind: 'granted', claim, token }
}

export function queued(claim: number): CommandReply {
  return { kind: 'queued', claim }
}

/** The code of a refusal, or the kind of what else it is. */
export function outcome(reply: CommandReply | undefined): string {
  return reply?.kind === 'refused' ? reply.code : String(reply?.kind)
}

/** A machine whose invariants are checked after every entry. */
export class CheckedMachine extends Machine {
  override apply(entry: EntryCommands): EntryResult {
    const applied = super.apply(entry)
    checkMachine(this)
    return applied
  }

  /** One command in an entry of its own, at the present time by default. */
  do(command: Command, at = this.at): CommandReply {
    return this.apply({ at, commands: [command] }).replies[0]!
  }

  /** Lets time pass until then, without a command. */
  pass(at: number): EntryResult {
    return this.apply({ at, commands: [] })
  }
}

/** A machine at 1000 ms with sessions 1 to `count`, each with a TTL of ten seconds. */
export function machineWith(count: number, level = COUNTING_LEVEL): CheckedMachine {
  const machine = new CheckedMachine()
  machine.apply({
    at: 1_000,
    commands: [{ op: 'raiseFeatureLevel', level }, ...Array.from({ length: count }, (_, i) => open(101 + i))],
  })
  return machine
}
