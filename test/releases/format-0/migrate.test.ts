import assert from 'node:assert/strict'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { Entries, RAFT_DEFAULTS } from '../../../raft/index.js'
import { migrateDirectory } from '../../../src/cluster/format-0/migrate.js'
import { OldMachine } from '../../../src/cluster/format-0/replay/machine.js'
import { verifyDisk } from '../../../src/cluster/recovery/verify-disk.js'
import { encodeMigrated } from '../../../src/replica/migrated-entry.js'
import { pack } from '../../../src/replica/msgpack.js'
import { recover } from '../../../src/replica/recover.js'
import { IdentityFile, openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { readFixture, writeFiles } from './fixtures.js'

const { stopped, killed, roles } = readFixture('cluster')
const root = mkdtempSync(join(tmpdir(), 'lockkeeper-format-0-'))
after(() => rmSync(root, { recursive: true }))

function directoryWith(files = killed[roles.follower]) {
  const directory = mkdtempSync(join(root, 'data-'))
  writeFiles(directory, files)
  return directory
}

function filesIn(directory) {
  const paths = readdirSync(directory, { recursive: true }).map(String)
  const files = paths.filter((path) => statSync(join(directory, path)).isFile())
  return Object.fromEntries(files.map((path) => [path, readFileSync(join(directory, path), 'base64')]))
}

async function figuresOf(directory) {
  const finding = await verifyDisk(directory)
  assert.equal(finding.kind, 'sound', JSON.stringify(finding))
  const { nodeId, term, applied, sessions, names, nextToken } = finding as never
  return { nodeId, term, applied, sessions, names, nextToken }
}

/** As `lockkeeper verify` of format 0 prints them. */
const FIGURES = {
  '1': { nodeId: 1, term: 3, applied: 331, sessions: 7, names: 33, nextToken: 147 },
  '2': { nodeId: 2, term: 2, applied: 447, sessions: 5, names: 230, nextToken: 344 },
  '3': { nodeId: 3, term: 3, applied: 333, sessions: 7, names: 36, nextToken: 150 },
  stopped: { nodeId: 1, term: 2, applied: 302, sessions: 4, names: 30, nextToken: 143 },
}

describe('a data directory of format 0', () => {
  for (const [name, files] of Object.entries({ stopped, ...killed })) {
    const what = name === 'stopped' ? 'an orderly stop' : `kill -9 of node ${name}`
    it(`is converted whole after ${what}, and the original is kept`, async () => {
      const directory = directoryWith(files)
      assert.equal(await migrateDirectory(directory), true)
      assert.deepEqual(await figuresOf(directory), FIGURES[name])
      assert.deepEqual(filesIn(join(directory, 'format-0')), files)
      assert.equal(await migrateDirectory(directory), false)
    })
  }

  it('is not called damaged by verify, which names the command', async () => {
    const finding = await verifyDisk(directoryWith())
    assert.equal(finding.kind, 'unchecked')
    assert.match(JSON.stringify(finding), /format 0.*lockkeeper migrate --data/)
  })

  it('is left as it is if a byte is altered, a part is missing, or the end of the log is lost', async () => {
    const files = killed[roles.follower]
    const largest = (database) =>
      Object.keys(files)
        .filter((path) => path.startsWith(database))
        .sort((a, b) => files[b].length - files[a].length)[0]!
    const flip = (path) => {
      const bytes = readFileSync(path)
      bytes[bytes.length >> 1]! ^= 1
      writeFileSync(path, bytes)
    }
    const newestLog = Object.keys(files).find((path) => /^db\/\d+\.log$/.test(path))!
    for (const damage of [
      (directory) => flip(join(directory, largest('db'))),
      (directory) => flip(join(directory, largest('records'))),
      (directory) => rmSync(join(directory, 'db'), { recursive: true }),
      (directory) => writeFileSync(join(directory, newestLog), ''),
    ]) {
      const directory = directoryWith()
      damage(directory)
      const before = filesIn(directory)
      await assert.rejects(migrateDirectory(directory), { name: /^Damaged/ }, String(damage))
      assert.deepEqual(filesIn(directory), before)
    }
  })

  it('is converted by the next attempt, wherever a migration was interrupted', async () => {
    const done = directoryWith()
    await migrateDirectory(done)
    const renames = [
      ['unfinished', 'replacement'],
      ['db', 'quarantine/db'],
      ['records-1', 'quarantine/records-1'],
      ...['db', 'identity', 'records-1', 'write-counter'].map((name) => [`replacement/${name}`, name]),
      ['quarantine', 'format-0'],
    ]
    for (let count = 0; count <= renames.length; count++) {
      const directory = directoryWith()
      cpSync(done, join(directory, 'unfinished'), {
        recursive: true,
        filter: (path) => !path.endsWith('format-0'),
      })
      if (count > 0) mkdirSync(join(directory, 'quarantine'))
      for (const [from, to] of renames.slice(0, count))
        renameSync(join(directory, from!), join(directory, to!))
      assert.match(JSON.stringify(await verifyDisk(directory)), /"sound"|lockkeeper migrate/)
      assert.equal(await migrateDirectory(directory), true)
      assert.deepEqual(await figuresOf(directory), FIGURES[roles.follower], `after ${count} renames`)
      assert.deepEqual(filesIn(join(directory, 'format-0')), killed[roles.follower])
    }
  })

  it('is converted again if the earlier version has run on it after an interrupted migration', async () => {
    const earlier = directoryWith(stopped)
    await migrateDirectory(earlier)
    rmSync(join(earlier, 'format-0'), { recursive: true })
    const directory = directoryWith()
    renameSync(earlier, join(directory, 'replacement'))
    assert.match(JSON.stringify(await verifyDisk(directory)), /lockkeeper migrate/)
    await migrateDirectory(directory)
    assert.deepEqual(await figuresOf(directory), FIGURES[roles.follower])
  })

  it('knows at its first start the address of a member that was added after its checkpoint', async () => {
    const commands = new Uint8Array(pack([[7, 4, 'four:7201', 'four:7101']]))
    const payload = encodeMigrated(new OldMachine([]).apply(pack([1, 10, 1, 1, 1, commands])))
    const start = { index: 0, term: 0, config: { voters: [1], outgoing: [], learners: [] } }
    const load = async () => ({
      hardState: { term: 1, vote: 1 },
      start,
      entries: Entries.from(0, [{ index: 1, term: 1, payload }]),
    })
    const { addresses } = await recover({ load }, { ...RAFT_DEFAULTS, id: 1 }, start.config, () => 0)
    assert.deepEqual(addresses, [
      { op: 'setMemberAddresses', node: 4, peer: 'four:7201', client: 'four:7101' },
    ])
  })

  it('keeps the vote and the disk of its node, and the disks of its peers', async () => {
    const directory = directoryWith()
    await migrateDirectory(directory)
    const disk = await openNodeDisk(directory, { clusterId: 'old', nodeId: roles.follower })
    const { hardState } = await disk.load(() => {}).finally(() => disk.close())
    assert.equal(hardState.vote, roles.leader)
    const { peerDisks } = (await IdentityFile.open(directory, disk.identity.disk)).facts
    assert.equal(peerDisks.length, 3)
    assert.equal(peerDisks.find(({ member }) => member === roles.follower)?.disk, disk.identity.disk)
  })
})
