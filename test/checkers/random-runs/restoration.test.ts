import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type LogIndex, NO_MEMBERS, type Term } from '../../../raft/index.js'
import {
  type RecoveryBase,
  type RestoredLog,
  restoreLog,
  UnrestorableError,
} from '../../../src/cluster/recovery/from-peers/restoration.js'
import type { LogPosition } from '../../../src/replica/ports/log-store.js'
import type { IntactParts } from '../../../src/replica/ports/node-disk.js'
import type { SnapshotSource } from '../../../src/replica/ports/snapshot.js'
import { encodeEntry } from '../../../src/storage/log/format.js'
import fc from '../../support/fast-check.js'
import { History, type HistoryStep, isUpToDate, type NodeLog } from '../../unit/cluster/recovery/histories.js'

/** What is damaged on the disk of one node. */
interface Damage {
  /** Entries that can't be read. */
  readonly lost: readonly LogIndex[]
  readonly checkpointLost: boolean
  /** The node does not run. */
  readonly isDown: boolean
}

const PART_ENTRIES = 3
const STEP = fc.noBias(fc.tuple(fc.nat(9), fc.nat(9), fc.nat(63), fc.nat(30)))
const DAMAGE = fc.record({
  lost: fc.array(fc.noBias(fc.integer({ min: 1, max: 24 })), { minLength: 1, maxLength: 6 }),
  checkpointLost: fc.boolean(),
  isDown: fc.integer({ min: 0, max: 7 }).map((k) => k === 0),
})
const CASE = fc.record({
  count: fc.constantFrom(3, 5),
  steps: fc.array(STEP, { minLength: 80, maxLength: 200 }),
  damages: fc.array(DAMAGE, { minLength: 5, maxLength: 5 }),
})

/** A damaged disk. */
class Disk implements IntactParts {
  readonly #entries = new Map<string, Buffer>()
  readonly base: RecoveryBase | undefined

  constructor(
    readonly node: NodeLog,
    readonly damage: Damage,
  ) {
    const { log, cutAt, checkpoint, truncated } = node
    for (const [k, term] of log.entries()) if (k + 1 > cutAt) this.#keep(k + 1, term, log[k - 1] ?? 0)
    for (const { index, term, previousTerm } of truncated.values()) this.#keep(index, term, previousTerm)
    if (checkpoint > 0 && !damage.checkpointLost) this.base = baseAt(checkpoint, log)
    if (checkpoint === 0) this.base = baseAt(0, log)
  }

  get isSound(): boolean {
    const { node, damage } = this
    const isWhole = !damage.lost.some((index) => index > node.cutAt && index <= node.log.length)
    return isWhole && (node.checkpoint === 0 || !damage.checkpointLost)
  }

  has(index: LogIndex, term: Term): boolean {
    return this.#entries.has(`${index}/${term}`)
  }

  async logUpTo(last: LogPosition): Promise<Uint8Array[]> {
    const part: Buffer[] = []
    let { index, term } = last
    for (; part.length < PART_ENTRIES; index--) {
      const checksummed = this.#entries.get(`${index}/${term}`)
      if (checksummed === undefined) break
      part.push(checksummed)
      term = checksummed.readUIntBE(5 + 12, 6)
    }
    return part
  }

  async openCheckpoint(): Promise<SnapshotSource | undefined> {
    return this.base?.checkpoint
  }

  #keep(index: LogIndex, term: Term, previousTerm: Term): void {
    if (this.damage.lost.includes(index)) return
    const payload = new TextEncoder().encode(`${index}/${term}`)
    this.#entries.set(`${index}/${term}`, encodeEntry({ index, term, payload }, previousTerm))
  }
}

function baseAt(index: LogIndex, log: readonly Term[]): RecoveryBase {
  const start = { index, term: log[index - 1] ?? 0, config: NO_MEMBERS }
  return { start, checkpoint: undefined }
}

async function restored(disk: Disk, reached: readonly Disk[]): Promise<RestoredLog | undefined> {
  const { term, log } = disk.node
  const last = { index: log.length, term: log.at(-1) ?? 0 }
  const bases = reached.flatMap(({ base }) => base ?? [])
  try {
    return await restoreLog({ hardState: { term, vote: 0 }, last }, bases, reached)
  } catch (error) {
    if (error instanceof UnrestorableError) return undefined
    throw error
  }
}

/** Checkpoints are of what was committed. */
function logOf({ start, entries }: RestoredLog, history: History): Term[] {
  assert.ok(start.index <= history.committed.length)
  assert.equal(start.term, history.committed[start.index - 1] ?? 0)
  return [...history.committed.slice(0, start.index), ...entries.map(({ term }) => term)]
}

function historyOf(count: number, steps: readonly HistoryStep[]): History {
  const history = new History(count)
  for (const step of steps) history.step(step)
  return history
}

describe('a log that is restored from peers (fault 31)', () => {
  it('has all committed entries that it had, whatever was lost and whichever nodes are down', async (t) => {
    const seen = { restored: 0, ahead: 0, superseded: 0, refused: 0, elected: 0 }
    await fc.assert(
      fc.property(CASE, async ({ count, steps, damages }) => {
        const history = historyOf(count, steps)
        const { committed } = history
        const disks = history.nodes.map((node, k) => new Disk(node, damages[k]!))
        const reachable = disks.filter(({ damage }) => !damage.isDown)
        const running: Term[][] = []
        for (const disk of reachable) {
          const before = disk.node.log
          if (disk.isSound) {
            running.push(before)
            continue
          }
          const reached = [disk, ...reachable.filter((other) => other !== disk)]
          const outcome = await restored(disk, reached)
          assert.equal(outcome !== undefined, canBeRestored(disk, reached))
          if (outcome === undefined) {
            seen.refused++
            continue
          }
          const log = logOf(outcome, history)
          running.push(log)
          for (const [k, term] of committed.entries()) if (before[k] === term) assert.equal(log[k], term)
          for (const { index, term, payload } of outcome.entries) {
            assert.equal(term, before[index - 1])
            assert.equal(new TextDecoder().decode(payload), `${index}/${term}`)
          }
          const isCutShort = log.length !== before.length || log.at(-1) !== before.at(-1)
          if (isCutShort) {
            const isAhead = outcome.start.index > before.length
            seen[isAhead ? 'ahead' : 'superseded']++
            assert.deepEqual(outcome.entries, [])
            // Only entries that can never be committed.
            assert.ok(isAhead || before[outcome.start.index - 1] !== outcome.start.term)
          } else seen.restored++
          assert.ok(outcome.hardState.term >= Math.max(disk.node.term, outcome.start.term))
        }
        for (const candidate of running) {
          const votes = running.filter((log) => isUpToDate(candidate, log))
          if (!history.isMajority(votes)) continue
          seen.elected++
          assert.deepEqual(candidate.slice(0, committed.length), committed)
        }
      }),
      { numRuns: 10_000 },
    )
    t.diagnostic(JSON.stringify(seen))
    for (const [what, times] of Object.entries(seen)) assert.ok(times > 10, `${what}: ${times}`)
  })

  it('is not restored if a committed entry is lost on every disk', async () => {
    const steps: HistoryStep[] = [[0, 0, 63, 0], [1, 0, 0, 2], ...replicateToAll(3)]
    const history = historyOf(3, steps)
    assert.equal(history.committed.length, 4)
    const damage = { lost: [2], checkpointLost: false, isDown: false }
    const disks = history.nodes.map((node) => new Disk(node, damage))
    for (const disk of disks) assert.equal(await restored(disk, disks), undefined)
  })

  it('contains no entry that was not requested', async () => {
    const wrong: IntactParts = {
      logUpTo: async () => [encodeEntry({ index: 3, term: 1, payload: Buffer.from('another') }, 1)],
      openCheckpoint: async () => undefined,
    }
    const end = { hardState: { term: 2, vote: 0 }, last: { index: 3, term: 2 } }
    await assert.rejects(
      restoreLog(end, [baseAt(0, [])], [wrong]),
      /no node that responds has entry 3 of term 2/,
    )
  })
})

/** A naive model: no entry after some checkpoint is missing. */
function canBeRestored({ node }: Disk, reached: readonly Disk[]): boolean {
  const missing = node.log.map((term, k) => (reached.some((disk) => disk.has(k + 1, term)) ? 0 : k + 1))
  const lastMissing = Math.max(0, ...missing)
  return reached.some(({ base }) => base !== undefined && base.start.index >= lastMissing)
}

function replicateToAll(times: number): HistoryStep[] {
  return Array.from({ length: 2 * times }, (_, k): HistoryStep => [3, 0, 1 + (k % 2), 3])
}
