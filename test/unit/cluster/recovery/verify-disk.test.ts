// runner: own-process

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { cp, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, afterEach, before, beforeEach, describe, it } from 'node:test'
import { type Finding, verifyDisk } from '../../../../src/cluster/recovery/verify-disk.js'
import type { Command } from '../../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../../src/machine/commands/generated.js'
import { Machine } from '../../../../src/machine/machine.js'
import { readMachineRecord, writeMachineRecord } from '../../../../src/machine/records/generated.js'
import { SUMMARY_KEY } from '../../../../src/machine/records/records.js'
import { encodeCommands, encodePayload } from '../../../../src/replica/payload.js'
import type { NodeDisk } from '../../../../src/replica/ports/node-disk.js'
import { encodeChange } from '../../../../src/replica/record-codec.js'
import { openNodeDisk } from '../../../../src/storage/node-disk/index.js'
import { flipByteOfLog } from '../../../support/harness/damage.js'
import { writeCheckpoint } from '../../../support/suites/checkpoint.js'
import { startAt, write } from '../../../support/suites/log-store-suite.js'
import { acquire as claim } from '../../machine/commands.js'

const IDENTITY = { clusterId: 'blue', nodeId: 2 }
const ENTRIES = 60
const CHECKPOINT_AT = 40
const FLIPS_PER_FILE = 10

function open(key: number): Command {
  return { op: 'openSession', key, ttlMs: 60_000, label: '', principal: DEFAULT_PRINCIPAL }
}

/** Session `k` takes the lock `k`. */
function acquire(k: number): Command {
  const names = [`stored/${k}`]
  return claim(k, { key: k, slot: 1, names, waitMs: 0 })
}

/** A session and its lock in every entry; a checkpoint in the middle, a part of the log forgotten, tables and logs. */
async function fill(directory: string): Promise<Machine> {
  let disk = await openLoaded(directory)
  const machine = new Machine()
  for (let index = 1; index <= ENTRIES; index++) {
    const commands = [open(index), acquire(index)]
    const chunk = { origin: 2, first: 2 * index, count: 2, commands: encodeCommands(commands) }
    const entries = [{ index, term: 3, payload: encodePayload(100 * index, [chunk]) }]
    await disk.log.write(write({ hardState: { term: 3, vote: 2 }, entries }))
    machine.apply({ at: 100 * index, commands })
    if (index !== CHECKPOINT_AT) continue
    const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(10_000)]
    await writeCheckpoint(disk.records, startAt(CHECKPOINT_AT, 3), changes.map(encodeChange))
    await disk.log.compact(startAt(CHECKPOINT_AT / 2, 3))
    // LevelDB makes a table of its log when it is opened.
    await disk.close()
    disk = await openLoaded(directory)
  }
  await disk.close()
  return machine
}

async function openLoaded(directory: string): Promise<NodeDisk> {
  const disk = await openNodeDisk(directory, IDENTITY)
  await disk.load(() => {})
  return disk
}

/** Names, bytes and times of change of everything there is. */
async function traces(directory: string): Promise<string[]> {
  const names = await readdir(directory, { recursive: true })
  const entries = names.sort().map(async (name) => {
    const path = join(directory, name)
    const { mtimeMs, isFile } = await stat(path).then((it) => ({ mtimeMs: it.mtimeMs, isFile: it.isFile() }))
    const content = isFile
      ? createHash('sha256')
          .update(await readFile(path))
          .digest('hex')
      : 'directory'
    return `${name} ${mtimeMs} ${content}`
  })
  return Promise.all(entries)
}

describe('the disk of a stopped node', () => {
  const { TMPDIR } = process.env
  let root: string
  let pristine: string
  let directory: string
  let machine: Machine

  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'verification-'))
    pristine = join(root, 'pristine')
    machine = await fill(pristine)
    // For read-only copies.
    process.env.TMPDIR = join(root, 'temporary')
    await mkdir(process.env.TMPDIR)
  })

  after(async () => {
    if (TMPDIR === undefined) delete process.env.TMPDIR
    else process.env.TMPDIR = TMPDIR
    await rm(root, { recursive: true })
  })

  beforeEach(async () => {
    directory = await mkdtemp(join(root, 'copy-'))
    await cp(pristine, directory, { recursive: true })
  })

  afterEach(async () => {
    await rm(directory, { recursive: true })
    assert.deepEqual(await readdir(join(root, 'temporary')), [], 'no copy is left')
  })

  function sound(): Finding {
    return {
      kind: 'sound',
      ...IDENTITY,
      term: 3,
      checkpoint: { index: CHECKPOINT_AT, term: 3, records: 1 + 3 * CHECKPOINT_AT },
      log: { from: CHECKPOINT_AT / 2 + 1, to: ENTRIES },
      applied: ENTRIES,
      sessions: ENTRIES,
      names: ENTRIES,
      nextToken: ENTRIES + 1,
      digest: machine.digest,
    }
  }

  async function damaged(expected: RegExp): Promise<void> {
    const finding = await verifyDisk(directory)
    assert.equal(finding.kind, 'damaged', JSON.stringify(finding))
    assert.match((finding as { fault: string }).fault, expected)
  }

  async function unchecked(where: string, expected: RegExp): Promise<void> {
    const finding = await verifyDisk(where)
    assert.equal(finding.kind, 'unchecked', JSON.stringify(finding))
    assert.match((finding as { reason: string }).reason, expected)
  }

  /** Changes the disk as the node itself would. */
  async function changed(change: (disk: NodeDisk) => Promise<void>): Promise<void> {
    const disk = await openLoaded(directory)
    await change(disk)
    await disk.close()
  }

  it('is reported with its owner, its content and the resulting machine', async () => {
    assert.deepEqual(await verifyDisk(directory), sound())
  })

  it('is not changed, and can be verified again', async () => {
    const before = await traces(directory)
    await verifyDisk(directory)
    assert.deepEqual(await traces(directory), before)
    assert.deepEqual(await verifyDisk(directory), sound())
  })

  it('is not changed if it is damaged, either', async () => {
    await flipByteOfLog(directory)
    const before = await traces(directory)
    await damaged(/log on disk is damaged: write .* must not vote/)
    assert.deepEqual(await traces(directory), before)
  })

  it('is reported as damaged, or with everything that was written, whatever byte has changed (fault 25)', async () => {
    const kinds = { damaged: 0, sound: 0 }
    for (const name of await readdir(directory, { recursive: true })) {
      const path = join(directory, name)
      if (!(await stat(path)).isFile()) continue
      const bytes = await readFile(path)
      const step = Math.max(1, Math.ceil(bytes.length / FLIPS_PER_FILE))
      for (let at = 0; at < bytes.length; at += step) {
        bytes[at]! ^= 0x10
        await writeFile(path, bytes)
        const finding = await verifyDisk(directory)
        if (finding.kind === 'sound') assert.deepEqual(finding, sound(), `${name} at ${at}`)
        assert.notEqual(finding.kind, 'unchecked', `${name} at ${at}: ${JSON.stringify(finding)}`)
        kinds[finding.kind as keyof typeof kinds]++
        bytes[at]! ^= 0x10
      }
      await writeFile(path, bytes)
    }
    assert.ok(kinds.damaged > 20, JSON.stringify(kinds))
  })

  it('is reported as damaged if the log or the checkpoint is missing', async () => {
    await rm(join(directory, 'records-1'), { recursive: true })
    await damaged(/the checkpoint of what came before is missing/)
    await rm(join(directory, 'db'), { recursive: true })
    await damaged(/'db' is missing, and this node has run before/)
  })

  it('is reported as damaged if the machine in it is invalid, although every checksum is right', async () => {
    const { key, fields } = machine.beginCheckpoint()
    const summary = readMachineRecord(fields)
    assert.ok(summary?.kind === 'summary')
    // The counter of tokens has gone back: the next grant would be fenced off (P2).
    const wrong = { key, fields: writeMachineRecord({ ...summary, nextToken: 3 }) }
    await changed((disk) => writeCheckpoint(disk.records, startAt(ENTRIES, 3), [encodeChange(wrong)]))
    await damaged(/P2: tokens are drawn from the counter.*this is a bug: keep the directory/)
  })

  it('is reported as damaged if its log can’t be applied', async () => {
    const earlier = encodePayload(1, [])
    const entries = [{ index: ENTRIES + 1, term: 3, payload: earlier }]
    await changed((disk) => disk.log.write(write({ entries })))
    await damaged(/the clock of the log never goes back/)
  })

  it('is reported as not verified if a later version wrote it', async () => {
    await changed((disk) =>
      writeCheckpoint(disk.records, startAt(ENTRIES, 3), [encodeChange({ key: SUMMARY_KEY, fields: [99] })]),
    )
    await unchecked(directory, /does not understand record 'summary'; upgrade/)
  })

  it('is reported as not verified if it is missing or not a node’s', async () => {
    await unchecked(join(directory, 'none'), /none can't be used \(ENOENT.*check its path/)
    const foreign = join(directory, 'foreign')
    await mkdir(join(foreign, 'db'), { recursive: true })
    await writeFile(join(foreign, 'db', 'pg_control'), 'of another database')
    const before = await traces(foreign)
    await unchecked(foreign, /this is not the data directory of a node: check the path/)
    await unchecked(join(foreign, 'db'), /this is not the data directory/)
    await unchecked(join(foreign, 'db', 'pg_control'), /ENOTDIR/)
    assert.deepEqual(await traces(foreign), before)
  })
})
