import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { NO_MEMBERS } from '../../../raft/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { PeerItem } from '../../../src/replica/ports/transport.js'
import { type DiskChange, MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { fullTest } from '../../support/full-run.js'
import type { Seams, SimulationResult } from './options.js'
import { Simulation } from './simulation.js'

const TROUBLE_MS = 8_000

/** What the log tells of claims, and what was seen of it. */
const WAYS_TO_COORDINATE = [
  'granted exclusive',
  'granted shared',
  'granted permits',
  'granted member',
  'upgraded',
  'downgrade: done',
  'update: done',
  'reentrant',
  'successor',
  'cooldown',
  'overdue',
  'stolen',
  'noticed lost',
  'noticed releaseRequested',
  'suspend: done',
  'resumed',
  'acquireAny: grantedAny',
  'resize: done',
  'acquire: storedResult',
  'strict work began',
  'asked again',
  'finished late',
  'withdrawn late',
  'unknown is withheld',
  'acquire: DEADLOCK',
  'acquire: CONFLICT',
  'cancelled what waited',
  'repeated',
  'watched',
  'denied while it waited',
  'acquire: PERMISSION_DENIED',
  'left to the next entry at level 1',
  `left to the next entry at level ${FEATURE_LEVEL}`,
  'level rose with work left',
  'cleared by who asked',
  'wait limit extended',
  'raw key',
  'key updated',
  'key removed',
  'queue key: granted',
  'oldest key holds',
  'swap: changed',
  'redis: listed',
  'redis: re-entered and released',
  'etcd: granted by mutex',
  'etcd: granted by election',
  'etcd: granted by service',
  'etcd: waited for a key',
  'etcd: waited for the gate',
  'etcd: a waiter has lost its key',
  'keepAliveSessions: renewedEach',
  'a renewal was not logged',
  'a session was overdue',
  'run succeeded',
  'run interrupted lost',
  'run skipped missed',
  'run skipped oldHost',
  'a run was repeated',
  'a reservation lapsed',
  'reported a clock that was set back',
  'an old host found a run',
  'every time of a schedule was checked',
]

/** Events of clients and nodes. */
const EVENTS = [
  'granted',
  'released',
  'timedOut',
  'aborted',
  'lost',
  'read',
  'renewedInBackground',
  'renewedInBatch',
  'expiries',
  'elections',
  'checkpoints',
  'installedSnapshots',
  'learnerSnapshots',
  'added',
  'promoted',
  'removed',
  'leadersRemoved',
  'addedAgain',
  'revoked',
  'revocationsUndone',
  'bareMajorities',
  'destroyed',
  'crashesAtPoint',
  'rollbacks',
  'emptied',
  'rejoined',
  'shortages',
  'stoppedByFullDisk',
  'drainedClients',
  'timesBeyond32Bits',
  'clockSteps',
]
const SEEDS = 20
/** Then seeds are run for longer until the rare events have occurred, such as a node that rejoins without its disk. */
const LONG_TROUBLE_MS = 20_000
const LONG_SEEDS_MAX = 60

function simulate(
  seed: number,
  seams: Partial<Seams> = {},
  troubleMs = TROUBLE_MS,
): Promise<SimulationResult> {
  return new Simulation({ seed, troubleMs, seams }).run()
}

/** The promise that is found broken when a defect is injected, by the first of the seeds that shows it. */
async function firstBreach(seams: Partial<Seams>, seeds: number, troubleMs: number): Promise<string> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { breach } = await simulate(seed, seams, troubleMs)
    if (breach !== undefined) return breach.promise
  }
  return `none in ${seeds} seeds`
}

describe('the simulation', () => {
  it('has the same result for the same seed, and another one for another seed', async () => {
    const [once, again, other] = [await simulate(3), await simulate(3), await simulate(4)]
    assert.equal(once.hash, again.hash)
    assert.deepEqual(once.counts, again.counts)
    assert.notEqual(once.hash, other.hash)
  })

  fullTest('takes no disk that the majority needs on the word of a frozen leader', async () => {
    const { breach } = await simulate(563_521_355, {}, LONG_TROUBLE_MS)
    assert.equal(breach, undefined)
  })

  fullTest('finds every promise kept despite faults, and covers all events', async () => {
    const totals: Record<string, number> = {}
    const missing = (): string[] => [...EVENTS, ...WAYS_TO_COORDINATE].filter((what) => !(totals[what]! > 0))
    const check = async (seed: number, troubleMs: number): Promise<void> => {
      const { breach, counts } = await simulate(seed, {}, troubleMs)
      assert.equal(breach, undefined, `seed ${seed}: ${breach?.promise} (${breach?.facts})`)
      for (const [what, count] of Object.entries(counts)) totals[what] = (totals[what] ?? 0) + count
    }
    for (let seed = 1; seed <= SEEDS; seed++) await check(seed, TROUBLE_MS)
    for (let seed = 1; seed <= LONG_SEEDS_MAX && missing().length > 0; seed++)
      await check(seed, LONG_TROUBLE_MS)
    assert.deepEqual(missing(), [], `these never take effect: ${JSON.stringify(totals)}`)
  })
})

describe('the simulation detects', () => {
  fullTest('a disk that acknowledges a write before it is durable (P8)', async () => {
    const createDisk: Seams['createDisk'] = (options) => new ForgetfulDisk(options)
    const breach = await firstBreach({ createDisk }, 40, 20_000)
    // Peers may notice first that the disk has less than the node has reported.
    assert.match(
      breach,
      /^(invariant|state machine safety|P8|P10 availability: a healthy disk is reported as lost)/,
    )
  })

  fullTest('a disk on which a power cut leaves a new checkpoint with the old log (P8)', async () => {
    const createDisk: Seams['createDisk'] = (options) => new TearingDisk(options)
    const breach = await firstBreach({ createDisk }, 60, 20_000)
    assert.match(breach, /^invariant/)
  })

  it('an adapter for etcd that shows no gate (P1)', async () => {
    const shownKeys: Seams['shownKeys'] = (snapshot) => ({
      ...snapshot,
      queues: snapshot.queues.map((queue) => ({ ...queue, hasGate: false })),
    })
    assert.match(await firstBreach({ shownKeys }, 20, TROUBLE_MS), /^P1 exclusion: an etcd client/)
  })

  it('a network that changes the terms of entries', async () => {
    const breach = await firstBreach({ tamper: mistakeTerms }, 20, TROUBLE_MS)
    assert.match(breach, /^(invariant|P8)/)
  })

  fullTest('snapshots with the wrong members', async () => {
    const breach = await firstBreach({ tamper: mistakeMembers }, 20, TROUBLE_MS)
    assert.match(breach, /^(invariant|all members have the newest feature level)/)
  })

  fullTest('clients whose clocks run at half speed (P6)', async () => {
    const breach = await firstBreach({ clientClockRate: () => 0.5 }, 60, 20_000)
    assert.match(breach, /^P6/)
  })
})

/** Its newest write is still in a cache when it is acknowledged, and a power cut loses it. */
class ForgetfulDisk extends MemoryDisk {
  #before: Pick<MemoryDisk, 'hardState' | 'start' | 'entries' | 'checkpoint'> | undefined

  override synced(what: DiskChange, change: () => void): Promise<void> {
    return super.synced(what, () => {
      const { hardState, start, entries, checkpoint } = this
      this.#before = { hardState, start, entries: [...entries], checkpoint }
      change()
    })
  }

  override crash(): void {
    super.crash()
    if (this.#before === undefined) return
    Object.assign(this, this.#before)
    this.#before = undefined
  }
}

/** When a snapshot is installed, its checkpoint is durable at once, but the change of the log stays in a cache until the next sync. */
class TearingDisk extends MemoryDisk {
  #before: Pick<MemoryDisk, 'start' | 'entries'> | undefined

  override synced(what: DiskChange, change: () => void): Promise<void> {
    return super.synced(what, () => {
      const { start, entries } = this
      change()
      this.#before = what === 'install' ? { start, entries } : undefined
    })
  }

  override crash(): void {
    super.crash()
    Object.assign(this, this.#before)
    this.#before = undefined
  }
}

function mistakeTerms(item: PeerItem): PeerItem {
  if (item.kind !== 'raft' || item.message.kind !== 'append_entries') return item
  const { prevTerm, entries } = item.message
  return { ...item, message: { ...item.message, entries: entries.map((e) => ({ ...e, term: prevTerm })) } }
}

function mistakeMembers(item: PeerItem): PeerItem {
  return item.kind === 'snapshot_offer'
    ? { ...item, start: { ...item.start, config: { ...NO_MEMBERS, voters: [1] } } }
    : item
}
