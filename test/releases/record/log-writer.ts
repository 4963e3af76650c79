import type {
  Acquire,
  AcquireOptions,
  Command,
  CommandReply,
  KeyStep,
  Policy,
  Principal,
  Release,
  RequestId,
  ResultLimit,
} from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import { encodeCommands, encodePayload } from '../../../src/replica/payload.js'
import { acquire, options } from '../../unit/machine/commands.js'
import { asRecorded } from '../recordings.js'
import { applyPayload, type RecordedEntry } from '../replay.js'

export const DAY_MS = 24 * 60 * 60 * 1000
export const ADMIN: Principal = { name: 'admin', roles: ['admin'] }

/** Writes the requests of one session, each in a slot of its own. */
export class RequestWriter {
  #slot = 0

  constructor(
    readonly session: number,
    readonly key: number,
  ) {}

  next(): RequestId {
    return { session: this.session, key: this.key, slot: this.#slot++, seq: 1 }
  }

  acquire(names: string | string[], chosen: Partial<AcquireOptions> = {}, fields: Partial<Acquire> = {}) {
    const request = { ...this.next(), names: [names].flat(), options: options(chosen) }
    return acquire(this.session, { ...request, ...fields })
  }

  release(token: number): Release {
    return { op: 'release', ...this.next(), token, successor: 0, cooldownMs: 0, result: undefined }
  }

  swap(...steps: KeyStep[]): Command {
    return { op: 'swap', ...this.next(), steps, label: 'adapter' }
  }

  grantLease(lease: string, ttlMs = DAY_MS): Command {
    return { op: 'grantLease', ...this.next(), lease, ttlMs, label: '' }
  }
}

/** Writes a log and applies it, so that later commands can use the ids and tokens of earlier ones. */
export class LogWriter {
  readonly entries: RecordedEntry[] = []

  constructor(readonly machine = new Machine()) {}

  /** Appends an entry, `afterMs` after the one before it. */
  append(commands: readonly Command[], afterMs = 0): readonly CommandReply[] {
    // Each command is a batch of the leader, or of the node that it registers: those may carry every command.
    const batches = commands.map((command) => ({
      origin: command.op === 'registerDisk' ? command.node : 1,
      first: -1,
      count: 1,
      commands: Uint8Array.from(encodeCommands([command])),
    }))
    const payload = encodePayload(this.machine.at + afterMs, batches)
    const result = asRecorded(applyPayload(this.machine, payload))
    this.entries.push({ payload: Buffer.from(payload).toString('latin1'), result })
    return result.replies
  }

  /** Returns the tokens of the claims that are granted at once. */
  hold(commands: readonly Command[]): number[] {
    return this.append(commands).flatMap((reply) => (reply.kind === 'granted' ? reply.token : []))
  }

  open(ttlMs = DAY_MS, principal = ADMIN): RequestWriter {
    const session = this.machine.sessions.nextId
    this.append([{ op: 'openSession', key: session, ttlMs, label: `session ${session}`, principal }])
    return new RequestWriter(session, session)
  }

  openAdapter(principal = ADMIN): RequestWriter {
    const session = this.machine.sessions.nextId
    this.append([{ op: 'openAdapter', key: session, label: '', principal }])
    return new RequestWriter(session, session)
  }

  setPolicy(policy: Partial<Policy>, resultLimits?: readonly ResultLimit[]): void {
    const whole = { isEnabled: true, roles: [], users: [], tokens: [], ...policy }
    this.append([
      {
        op: 'setAccessPolicy',
        ifRevision: this.machine.access.revision,
        policy: whole,
        resultLimits,
        by: ADMIN,
      },
    ])
  }

  /** Lets time pass, and appends entries until no work is left, as a leader does. */
  finishWork(afterMs = 0): void {
    this.append([], afterMs)
    while (this.machine.hasWorkLeft) this.append([])
  }
}

export function times<T>(count: number, make: (k: number) => T): T[] {
  return Array.from({ length: count }, (_, k) => make(k))
}
