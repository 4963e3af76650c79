import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Status } from '../../../../raft/index.js'
import { Fencing, noteMember } from '../../../../src/cluster/membership/fencing.js'
import { Machine } from '../../../../src/machine/machine.js'
import { MemoryDisk } from '../../../../src/testing/simulated/memory-disk.js'

const OWN_DISK = 1

function status(voters: readonly number[], configCommitted = true): Status {
  return {
    id: 3,
    role: 'follower',
    term: 1,
    leader: 0,
    lastIndex: 9,
    commitIndex: 9,
    serving: false,
    config: { voters, outgoing: [], learners: [] },
    configIndex: 1,
    configCommitted,
    transferring: false,
  }
}

/** Node 3, on a disk whose syncs end when `sync` is called. */
class Fenced {
  readonly disk = new MemoryDisk({ sync: (done) => this.#syncs.push(done), random: () => 0 })
  readonly machine = new Machine()
  readonly logged = new Map<number, number>()
  readonly notes: string[] = []
  readonly levels: string[] = []
  voters: readonly number[] = [1, 2, 3]
  fencing = this.start()
  readonly #syncs: (() => void)[] = []

  /** Starts the next process. */
  start(): Fencing {
    this.disk.release()
    const { identity } = this.disk.open()
    this.fencing = new Fencing({
      self: 3,
      disk: OWN_DISK,
      disks: this.logged,
      named: [3, 4, 5, 6, 7],
      replica: {
        machine: this.machine,
        status: status(this.voters),
      },
      identity,
      fence: () => this.notes.push('fenced'),
      logger: { warn: this.#log('warn'), error: this.#log('error') },
      onFatal: (error) => this.notes.push((error as Error).message),
    })
    return this.fencing
  }

  #log(level: string) {
    return ({ peer, reports, needed }: Record<string, unknown>): void => {
      this.levels.push(level)
      this.notes.push(peer === undefined ? 'contradicted' : `${peer} reports, ${reports} of ${needed}`)
    }
  }

  async sync(): Promise<void> {
    for (const done of this.#syncs.splice(0)) done()
    await new Promise(setImmediate)
  }

  /** What has happened since the last call. */
  take(): string[] {
    return this.notes.splice(0)
  }
}

describe('a node that may have lost acknowledged data', () => {
  it('is fenced off by the first report, and gives up its disk when the reports of a majority are saved (faults 17, 26)', async () => {
    const node = new Fenced()
    node.fencing.begin()
    node.fencing.onReported(1, 'other disk', 'other_disk')
    assert.deepEqual(node.take(), ['fenced'])
    await node.sync()
    assert.deepEqual(node.take(), ['1 reports, 1 of 2'])
    node.fencing.onReported(1, 'other disk', 'other_disk')
    node.fencing.onReported(1_001, 'other disk', 'other_disk')
    await node.sync()
    assert.deepEqual(node.take(), ['fenced', 'fenced'], 'a node counts once, whatever its incarnation is')
    node.fencing.onReported(2, 'it had more', 'earlier_copy')
    assert.deepEqual(node.take(), ['fenced'])
    await node.sync()
    assert.deepEqual(node.take(), [
      '2 reports, 2 of 2',
      'fenced',
      'the disk of this node is an earlier copy of itself (it had more); it can only rejoin, through the other nodes in its configuration',
    ])
    assert.deepEqual(node.levels, ['warn', 'error'], 'only an earlier copy is an error')
  })

  it('is still fenced off after a restart, with the reports so far', async () => {
    const node = new Fenced()
    node.fencing.onReported(1, 'other disk', 'other_disk')
    await node.sync()
    node.take()
    node.start().begin()
    assert.deepEqual(node.take(), ['fenced', '1 reports, 1 of 2'])
    node.fencing.onReported(2, 'other disk', 'other_disk')
    await node.sync()
    assert.match(node.take().at(-1) ?? '', /other disk/)
    node.start().begin()
    assert.match(node.take().at(-1) ?? '', /other disk/, 'the disk remains lost')
  })

  it('gives up its disk after one report if the others have a leader, and never without a report', async () => {
    const node = new Fenced()
    node.fencing.begin()
    node.fencing.othersLead()
    assert.ok(!node.fencing.isFencedOff)
    assert.deepEqual(node.take(), [])
    node.fencing.onReported(1, 'other disk', 'other_disk')
    await node.sync()
    assert.ok(node.fencing.isFencedOff)
    node.take()
    node.fencing.othersLead()
    assert.match(node.take().at(-1) ?? '', /other disk/)
  })

  it('needs reports of a majority, according to its log or else to its configuration file', async () => {
    const node = new Fenced()
    node.voters = [1, 2, 3, 4]
    node.start().onReported(1, 'other disk', 'other_disk')
    await node.sync()
    assert.deepEqual(node.take(), ['fenced', '1 reports, 1 of 3'])
    node.voters = []
    node.start().onReported(2, 'other disk', 'other_disk')
    await node.sync()
    assert.deepEqual(node.take().at(-1), '2 reports, 2 of 3')
  })

  it('ignores a report of another disk if its log has the present one, committed or not', () => {
    const node = new Fenced()
    node.logged.set(3, OWN_DISK)
    node.fencing.begin()
    node.fencing.onReported(1, 'other disk', 'other_disk')
    assert.deepEqual(node.take(), ['contradicted'])
    node.fencing.onReported(1, 'it had more', 'earlier_copy')
    assert.equal(node.take()[0], 'fenced')
  })

  it('is fenced off if its log has another disk for it, and gives up its own once that is committed', () => {
    const node = new Fenced()
    node.logged.set(3, OWN_DISK + 1)
    node.fencing.begin()
    assert.deepEqual(node.take(), ['fenced'])
    node.machine.apply({ at: 1, commands: [{ op: 'registerDisk', node: 3, disk: OWN_DISK + 1 }] })
    node.fencing.onNews()
    assert.match(node.take().at(-1) ?? '', /according to its own log/)
  })
})

it('a node remembers that a committed configuration has had it as a member', async () => {
  const disk = new MemoryDisk({ sync: setImmediate, random: () => 0 })
  const { identity } = disk.open()
  await noteMember(3, status([1, 2, 3], false), identity)
  await noteMember(3, status([1, 2]), identity)
  assert.equal(disk.facts.wasMember, false)
  await noteMember(3, status([1, 2, 3]), identity)
  assert.equal(disk.facts.wasMember, true)
})
