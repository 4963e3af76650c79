import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, before, describe, it } from 'node:test'
import { DamagedBackupError } from '../../../../../src/cluster/recovery/backup/format.js'
import { readBackup } from '../../../../../src/cluster/recovery/backup/read.js'
import { type RestoreTarget, restoreBackup } from '../../../../../src/cluster/recovery/backup/restore.js'
import { SameClusterError } from '../../../../../src/cluster/recovery/backup/same-cluster-error.js'
import type { Command } from '../../../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../../../src/machine/commands/generated.js'
import { Machine } from '../../../../../src/machine/machine.js'
import { MachineRestorer } from '../../../../../src/replica/record-codec.js'
import { UnusableDirectoryError } from '../../../../../src/storage/files/errors.js'
import { WriteCounter } from '../../../../../src/storage/log/index.js'
import { IdentityFile, openNodeDisk } from '../../../../../src/storage/node-disk/index.js'
import { acquire } from '../../../machine/commands.js'
import { writeBackup } from './write-backup.js'

const SESSIONS = 40
const TAKEN_AT = '2026-01-01T00:00:00.000Z'
const NOW_MS = Date.parse(TAKEN_AT) + 60_000

/** A machine in which many hold and many wait. */
function busyMachine(): Machine {
  const machine = new Machine()
  const commands: Command[] = []
  for (let k = 1; k <= SESSIONS; k++) {
    const who = { session: k, key: k }
    commands.push({
      op: 'openSession',
      key: k,
      ttlMs: 60_000,
      label: `session ${k}`,
      principal: DEFAULT_PRINCIPAL,
    })
    for (let slot = 0; slot < 4; slot++) {
      const names = [`name/${(k * slot) % 30}`]
      commands.push(acquire(k, { ...who, slot, names }))
    }
  }
  machine.apply({ at: 1_000, commands })
  return machine
}

describe('a backup', () => {
  let directory: string
  let file: string
  const machine = busyMachine()

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
    file = join(directory, 'backup')
    await writeBackup(machine, file, TAKEN_AT)
  })
  after(() => rm(directory, { recursive: true, force: true }))

  function target(nodeId: number, change: Partial<RestoreTarget> = {}): RestoreTarget {
    const clusterId = 'new'
    return { clusterId, nodeId, voters: [3, 1, 2], directory: place(nodeId), wallMs: () => NOW_MS, ...change }
  }

  function place(nodeId: number): string {
    return join(directory, `new-${nodeId}`)
  }

  async function load(nodeId: number) {
    const disk = await openNodeDisk(place(nodeId), { clusterId: 'new', nodeId })
    const restorer = new MachineRestorer()
    const recovered = await disk.load(restorer.take)
    await disk.close()
    return { ...recovered, entries: [...recovered.entries], machine: restorer.finish() }
  }

  it('has a header that describes it', async () => {
    const { header, bytes, checksum } = await readBackup(file)
    assert.equal(header.clusterId, 'old')
    assert.deepEqual([header.index, header.term, header.at], [41, 3, 1_000])
    assert.equal(header.nextToken, machine.claims.nextToken)
    const content = await readFile(file)
    assert.equal(bytes, content.length)
    assert.equal(createHash('sha256').update(content).digest('hex'), checksum, 'as sha256sum prints it')
  })

  it('gives every node of the new cluster the same state, without sessions and claims', async () => {
    const restored = []
    for (const id of [1, 2, 3]) {
      const report = await restoreBackup(file, target(id))
      restored.push({ report, ...(await load(id)) })
    }
    const [first] = restored
    for (const { report, machine: successor, start, entries, hardState, checkpoint } of restored) {
      assert.deepEqual(report, first?.report)
      assert.deepEqual(start, {
        index: 41,
        term: 3,
        config: { voters: [1, 2, 3], outgoing: [], learners: [] },
      })
      assert.deepEqual(checkpoint, start)
      assert.deepEqual([entries, hardState], [[], { term: 3, vote: 0 }])
      assert.equal(successor.sessions.size + successor.claims.size, 0)
      assert.equal(successor.at, 1_000)
      assert.ok(report.nextToken > machine.claims.nextToken)
      assert.equal(successor.level, machine.level)
      const { id, earliestMs } = successor.founding
      assert.deepEqual([id, earliestMs], [0, Date.parse(TAKEN_AT) + 1])
      assert.equal(successor.digest, first?.machine.digest)
    }
  })

  it('is not restored for a cluster of the same name', async () => {
    const same = target(4, { clusterId: 'old' })
    await assert.rejects(restoreBackup(file, same), SameClusterError)
    await assert.rejects(readdir(place(4)), { code: 'ENOENT' })
  })

  it('is not restored if the wall clock is before the moment it was taken', async () => {
    const early = target(4, { wallMs: () => Date.parse(TAKEN_AT) - 1 })
    await assert.rejects(restoreBackup(file, early), {
      name: 'ClockBehindError',
      message:
        /says 2025-12-31T23:59:59.999Z, but .* can start at 2026-01-01T00:00:00.001Z or later.*set the clock/,
    })
    await assert.rejects(readdir(place(4)), { code: 'ENOENT' })
  })

  it('is not restored into a directory that is not empty', async () => {
    await mkdir(place(5))
    await writeFile(join(place(5), 'something'), 'precious')
    await assert.rejects(restoreBackup(file, target(5)), UnusableDirectoryError)
    assert.deepEqual(await readdir(place(5)), ['something'])
    await rm(join(place(5), 'something'))
    await restoreBackup(file, target(5))
    await assert.rejects(restoreBackup(file, target(5)), UnusableDirectoryError, 'nor over a restored node')
  })

  it('is read from a stream, however its bytes are divided', async () => {
    const content = await readFile(file)
    const { header, checksum } = await readBackup(file)
    for (const size of [1, 31, 32, 33, 4_096]) {
      const parts = []
      for (let at = 0; at < content.length; at += size) parts.push(content.subarray(at, at + size))
      const read = await readBackup({ name: 'pipe', parts: Readable.from(parts) })
      assert.deepEqual([read.header, read.checksum, read.bytes], [header, checksum, content.length])
    }
  })

  it('is not called damaged if its source fails', async () => {
    const failure = new Error('connection reset')
    async function* parts(): AsyncGenerator<Buffer> {
      yield (await readFile(file)).subarray(0, 1_000)
      throw failure
    }
    await assert.rejects(readBackup({ name: 'pipe', parts: parts() }), failure)
  })

  it('is restored next to lost+found, the remnant of an interrupted restore, and expected files', async () => {
    for (const name of ['lost+found', 'unfinished/db', 'audit/8'])
      await mkdir(join(place(8), name), { recursive: true })
    await assert.rejects(
      restoreBackup(file, target(8, { expected: [join(place(8), 'audit-2')] })),
      /it has 'audit'/,
    )
    await restoreBackup(file, target(8, { expected: [join(place(8), 'audit/8')] }))
    assert.equal((await load(8)).checkpoint?.index, 41)
    const names = await readdir(place(8))
    assert.ok(names.includes('lost+found') && names.includes('audit'))
  })

  it('replaces the disk of a stopped node that has received nothing, and forgets the cluster it waited for', async () => {
    const waiting = await openNodeDisk(place(9), { clusterId: 'old', nodeId: 9 })
    const identity = await IdentityFile.open(place(9), waiting.identity.disk)
    await identity.save({ ...identity.facts, foundingId: 77 })
    await assert.rejects(restoreBackup(file, target(9)), { name: 'LockedDirectoryError' })
    await waiting.close()
    await restoreBackup(file, target(9))
    assert.equal((await load(9)).checkpoint?.index, 41)
    assert.equal((await IdentityFile.open(place(9), 1)).facts.foundingId, 0)
    assert.ok(!(await readdir(place(9))).includes('quarantine'))
  })

  it('deletes no expected file that lies where a node keeps its own', async () => {
    await (await openNodeDisk(place(11), { clusterId: 'old', nodeId: 11 })).close()
    for (const name of ['quarantine', 'records-1.backup']) {
      const path = join(place(11), name)
      await mkdir(path)
      await assert.rejects(restoreBackup(file, target(11, { expected: [path] })), /so it is not empty/)
      await rm(path, { recursive: true })
    }
  })

  it('does not replace a disk with data whose write counter is behind', async () => {
    await restoreBackup(file, target(10))
    await (await WriteCounter.create(place(10))).close()
    await assert.rejects(restoreBackup(file, target(10)), /it has the data of a node/)
  })

  it('makes a disk that is reported as damaged, and not taken for a new one, if its database is missing', async () => {
    await restoreBackup(file, target(7))
    await rm(join(place(7), 'db'), { recursive: true })
    await assert.rejects(load(7), /'db' is missing, and this node has run before/)
  })

  it('is refused, and nothing is written, if any byte of it was altered', async () => {
    const content = await readFile(file)
    const damagedFile = join(directory, 'flipped')
    // Every byte of the header and of the trailer, and of everything between one in each hundred.
    const isTried = (at: number) => at < 300 || at >= content.length - 64 || at % 97 === 0
    let tried = 0
    for (let at = 0; at < content.length; at++) {
      if (!isTried(at)) continue
      content[at]! ^= 1 << (at % 8)
      await writeFile(damagedFile, content)
      content[at]! ^= 1 << (at % 8)
      await assert.rejects(restoreBackup(damagedFile, target(6)), DamagedBackupError, `byte ${at}`)
      tried++
    }
    assert.ok(tried > 400)
    await assert.rejects(readdir(place(6)), { code: 'ENOENT' })
  })

  it('is refused if a part of it is missing, duplicated or replaced', async () => {
    const content = await readFile(file)
    const other = join(directory, 'other')
    const wrong = {
      empty: Buffer.alloc(0),
      random: randomBytes(5_000),
      doubled: Buffer.concat([content, content]),
      longer: Buffer.concat([content, Buffer.from([0])]),
      'without its middle': Buffer.concat([content.subarray(0, 1_000), content.subarray(2_000)]),
    }
    for (const [what, bytes] of Object.entries(wrong)) {
      await writeFile(other, bytes)
      await assert.rejects(restoreBackup(other, target(6)), DamagedBackupError, what)
    }
    await writeFile(other, content)
    for (const bytes of [content.length - 1, content.length - 32, content.length >> 1, 40, 1]) {
      await truncate(other, bytes)
      await assert.rejects(restoreBackup(other, target(6)), DamagedBackupError, `${bytes} bytes`)
    }
    await assert.rejects(readdir(place(6)), { code: 'ENOENT' })
  })
})
