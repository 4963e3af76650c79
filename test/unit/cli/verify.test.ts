import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { verifiedJson, verifiedText } from '../../../src/cli/commands/verify.js'
import type { VerifiedDisk } from '../../../src/cluster/recovery/verify-disk.js'

const DISK: VerifiedDisk = {
  kind: 'sound',
  clusterId: 'orders',
  nodeId: 2,
  term: 7,
  checkpoint: { index: 1200, term: 6, records: 85 },
  log: { from: 1001, to: 1234 },
  applied: 1234,
  sessions: 12,
  names: 34,
  nextToken: 567,
  digest: 8_901_234_567,
}

describe('lockkeeper verify', () => {
  it('prints what the data directory contains', () => {
    assert.equal(
      verifiedText(DISK),
      `No damage found.

node        2 of cluster orders
term        7
checkpoint  entry 1200 (term 6), 85 records
log         entries 1001 to 1234
state       after entry 1234, the last one on this disk
sessions    12
names       34
next token  567
digest      8901234567`,
    )
  })

  it('says that there is no checkpoint and no log entry', () => {
    const text = verifiedText({ ...DISK, checkpoint: undefined, log: undefined })
    assert.match(text, /^checkpoint {2}none\nlog {9}empty$/m)
  })

  it('prints the same as one JSON object', () => {
    const { kind: _, clusterId: cluster, nodeId: node, ...figures } = DISK
    assert.deepEqual(verifiedJson(DISK), { sound: true, cluster, node, ...figures })
    assert.deepEqual(JSON.parse(JSON.stringify(verifiedJson({ ...DISK, log: undefined }))).log, null)
  })
})
