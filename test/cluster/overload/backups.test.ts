// runner: full-only

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { type ClientReadableStream, type StatusObject, status } from '@grpc/grpc-js'
import type { Command } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import type { BackupResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { Backups } from '../../../src/service/calls/backups.js'
import { StateReads } from '../../../src/service/requests/state-reads.js'
import { HandDrivenNode, open } from '../../unit/replica/hand-driven.js'
import { anonymousCaller } from '../../unit/service/anonymous-caller.js'
import { CallError, OneNode, until } from '../../unit/service/one-node.js'
import { PLAIN_CLAIM } from '../../unit/service/plain.js'

const SESSIONS = 12_000
/** With their data, a backup is much larger than the 16 parts that a paused client of gRPC still takes. */
const LARGE_LOCKS = 600
const AT_ONCE = 500
const LABEL = 'x'.repeat(LIMITS.labelBytesMax)

type BackupStream = ClientReadableStream<BackupResponse>

describe('a backup', { timeout: 120_000 }, () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
    for (let k = 0; k < SESSIONS; k += AT_ONCE) {
      const open = () => node.call('openSession', { ttlMs: 600_000, label: LABEL, key: 0 })
      await Promise.all(Array.from({ length: AT_ONCE }, open))
    }
    const session = await node.call('openSession', { ttlMs: 600_000, label: '', key: 0 })
    const large = { ...PLAIN_CLAIM, session: session.session, seq: 1, waitMs: 0, data: 'x'.repeat(16_000) }
    for (let slot = 0; slot < LARGE_LOCKS; slot++)
      await node.call('acquire', { ...large, slot, names: [`large/${slot}`] })
  })
  after(() => node.stop())

  /** A client that takes the first part, and then stops reading. */
  async function stuck(): Promise<BackupStream> {
    const stream = node.client.backup({})
    stream.on('error', () => undefined)
    await new Promise((resolve) => stream.once('data', resolve))
    stream.pause()
    return stream
  }

  async function sizeOf(stream: BackupStream): Promise<number> {
    let bytes = 0
    for await (const { offset, data } of stream as AsyncIterable<BackupResponse>) {
      assert.equal(offset, bytes, 'without a gap')
      bytes += data.length
    }
    return bytes
  }

  function refusalOf(stream: BackupStream): Promise<CallError> {
    return sizeOf(stream).then(
      (bytes) => assert.fail(`${bytes} bytes, and no refusal`),
      (error) => new CallError(error),
    )
  }

  it('is refused with BUSY while as many as allowed are in progress, until a reader leaves', async () => {
    const bytes = await sizeOf(node.client.backup({}))
    assert.ok(bytes > SESSIONS * LIMITS.labelBytesMax)
    const slow = await Promise.all(Array.from({ length: NODE_LIMITS.backupsMax }, stuck))
    const { code, message } = await refusalOf(node.client.backup({}))
    assert.equal(code, 'BUSY')
    assert.match(message, new RegExp(`${NODE_LIMITS.backupsMax} backups are in progress`))

    slow.pop()?.cancel()
    await until(async () => (await sizeOf(node.client.backup({})).catch(() => 0)) >= bytes)
    const { token } = await acquireOne(node)
    assert.ok(token > 0, 'and the node serves meanwhile')
    for (const stream of slow) stream.cancel()
  })

  it('does not keep the node from stopping', async () => {
    const slow = await stuck()
    const ended = new Promise<StatusObject>((resolve) => slow.once('status', resolve))
    await node.stopNode()
    slow.resume()
    assert.notEqual((await ended).code, status.OK)
  })
})

async function acquireOne(node: OneNode): Promise<{ token: number }> {
  const session = await node.openSession()
  return node.call('acquire', { ...PLAIN_CLAIM, session, slot: 0, seq: 1, names: ['a'], waitMs: 0 })
}

async function backupsOf(sessions = 0) {
  const node = await HandDrivenNode.leading()
  for (let k = 1; k <= sessions; k++) node.submit({ ...open(k, 600_000), label: LABEL } as Command)
  await node.clock.pass(1_000)
  const backups = new Backups(node.servedClients, new StateReads(node.servedClients))
  return { clock: node.clock, backups, caller: anonymousCaller(node.replica, 'test') }
}

describe('backups that are requested together', () => {
  it('start 100 ms after each other', async () => {
    const { clock, backups, caller } = await backupsOf()
    let ended = 0
    for (let k = 0; k < 3; k++) void backups.backup({}, caller, async () => undefined).then(() => ended++)
    const counts: number[] = []
    for (const ms of [90, 100, 100]) {
      await clock.pass(ms)
      counts.push(ended)
    }
    assert.deepEqual(counts, [1, 2, 3])
  })
})

describe('a slow reader of a backup', () => {
  /** How the backup ends if the client takes this long for each part, and after how many. */
  async function readWith(partMs: (part: BackupResponse) => number): Promise<[string, number]> {
    const { clock, backups, caller } = await backupsOf(SESSIONS)
    let parts = 0
    const take = (part: BackupResponse): Promise<void> =>
      new Promise((resolve) => {
        parts++
        clock.after(partMs(part), resolve)
      })
    let end: string | undefined
    backups.backup({}, caller, take).then(
      () => (end = 'OK'),
      ({ code }: RefusalError) => (end = code),
    )
    for (let seconds = 0; seconds < 300 && end === undefined; seconds++) await clock.pass(1_000)
    return [String(end), parts]
  }

  it('is cut off although it takes each part within 30 seconds', async () => {
    assert.deepEqual(await readWith(() => 20_000), ['BUSY', 2])
  })

  it('gets all of it at the lowest rate, also after a pause', async () => {
    const msPerByte = 1_000 / NODE_LIMITS.backupBytesPerSecondMin
    const [end, parts] = await readWith(({ offset, data }) =>
      offset === 0 ? 29_000 : data.length * msPerByte,
    )
    assert.equal(end, 'OK')
    assert.ok(parts > 4, `${parts} parts`)
  })

  it('is cut off 30 seconds after it has stopped reading', async () => {
    const { clock, backups, caller } = await backupsOf()
    const taken: BackupResponse[] = []
    const take = async (part: BackupResponse): Promise<void> => {
      taken.push(part)
      if (taken.length === 2) await new Promise(() => undefined)
    }
    let end: unknown
    const sent = backups.backup({}, caller, take).catch((error: unknown) => {
      end = error
    })
    await clock.pass(1_000)
    assert.deepEqual([taken.length, end], [2, undefined])
    await clock.pass(NODE_LIMITS.backupLagMsMax)
    await sent
    assert.ok(end instanceof RefusalError)
    assert.deepEqual([end.code, taken.length], ['BUSY', 2])
    assert.match(end.message, /30000 ms behind .*; read the backup faster/)
  })
})
