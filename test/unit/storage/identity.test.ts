import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { DamagedIdentityError } from '../../../src/replica/ports/disk-errors.js'
import { IdentityFile, reinitialiseNodeDisk } from '../../../src/storage/node-disk/index.js'

const REPORT = { node: 1, fenceReason: 'other_disk', reason: 'on another disk' } as const

describe('what a node remembers of its identity', () => {
  let directory: string
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  })
  after(() => rm(directory, { recursive: true }))

  it('is empty at first, and then what was saved last', async () => {
    const file = await IdentityFile.open(directory, 7)
    assert.deepEqual(file.facts, {
      disk: 7,
      fenceReports: [],
      wasMember: false,
      peerDisks: [],
      foundingId: 0,
    })
    const first = file.save({ ...file.facts, wasMember: true, peerDisks: [{ member: 2, disk: 22 }] })
    assert.equal(file.facts.wasMember, true)
    await Promise.all([first, file.save({ ...file.facts, fenceReports: [REPORT] })])
    assert.deepEqual((await IdentityFile.open(directory, 7)).facts, {
      disk: 7,
      fenceReports: [REPORT],
      wasMember: true,
      peerDisks: [{ member: 2, disk: 22 }],
      foundingId: 0,
    })
  })

  it('does not apply to the disk of the next incarnation, but for its contacts', async () => {
    const contacts = [{ id: 2, peer: 'two:1', client: 'two:2' }]
    const file = await IdentityFile.open(directory, 7)
    await file.save({ ...file.facts, foundingId: 5, contacts })
    await reinitialiseNodeDisk(directory, { clusterId: 'blue', nodeId: 1_003 })
    assert.deepEqual((await IdentityFile.open(directory, 8)).facts, {
      disk: 8,
      fenceReports: [],
      wasMember: false,
      peerDisks: [],
      foundingId: 0,
      contacts,
    })
  })

  it('is reported as damaged when a byte was altered, until the node is reinitialised', async () => {
    const file = await IdentityFile.open(directory, 8)
    await file.save({ ...file.facts, wasMember: true })
    const path = join(directory, 'identity')
    const bytes = await readFile(path)
    bytes[20]! ^= 1
    await writeFile(path, bytes)
    await assert.rejects(IdentityFile.open(directory, 8), DamagedIdentityError)
    await reinitialiseNodeDisk(directory, { clusterId: 'blue', nodeId: 2_003 })
    await IdentityFile.open(directory, 9)
  })
})
