// runner: own-process

import assert from 'node:assert/strict'
import { beforeEach, describe, it } from 'node:test'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import type { AttachRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ANONYMOUS, type ClientIdentity } from '../../../src/service/access/client-identity.js'
import { Audit } from '../../../src/service/audit-log/audit.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { PendingRequest } from '../../../src/service/requests/pending-request.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire } from '../machine/commands.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { operation } from './plain.js'
import { helloOf, newKey } from './raw-stream.js'
import { deliver } from './stream-by-hand.js'

const ANN: ClientIdentity = { ...ANONYMOUS, name: 'ann' }
const ROOT: ClientIdentity = { ...ANONYMOUS, name: 'root', roles: ['admin'] }

interface RecordedLine {
  readonly event?: string
  readonly client?: string
  readonly attempts?: number
  readonly call?: string
  readonly result?: string
}

describe('the audit log is not flooded', () => {
  let node: HandDrivenNode
  let lines: RecordedLine[]
  let audit: Audit

  beforeEach(async () => {
    node = await HandDrivenNode.leading()
    lines = []
    audit = new Audit(node.servedClients.context, { record: (line) => lines.push(line) }, 'interventions')
    const rules = [{ effect: 'allow', verb: 'acquire', prefix: '' } as const]
    const policy = {
      isEnabled: true,
      roles: [{ name: 'orders', rules, quota: DEFAULT_USER_QUOTA }],
      users: [{ name: 'ann', roles: ['orders'] }],
      tokens: [],
    }
    node.submit({ op: 'setAccessPolicy', by: ROOT, ifRevision: 0, policy })
    await node.clock.pass(10)
  })

  const ofCalls = () => lines.filter(({ call }) => call !== undefined)

  it('by acquires: their lines are routine, unlike those of steals and denied attempts', () => {
    const kinds: unknown[] = []
    const all = new Audit(node.servedClients.context, { record: (_, kind) => kinds.push(kind) }, 'all')
    const begin = all.of(ANN, 'host:1')
    begin('acquire', { names: ['a'] })('OK')
    begin('acquire', { names: ['a'], steal: true })('OK')
    begin('acquire', { names: ['a'] })('PERMISSION_DENIED')
    assert.deepEqual(kinds, ['routine', 'important', 'important'])
  })

  it('by attempts without an effect: after 30 in a minute, those of a client are counted', async () => {
    const service = new CallTable(node.servedClients, () => 1, NO_PORTS)
    const attempt = (principal: ClientIdentity): void => {
      const client = { connection: 1, principal, remainingMs: 1_000, onGone: () => undefined }
      const call = service.call('getName', () => ({ name: 'a' }), {
        ...client,
        audit: audit.of(principal, 'host:1'),
      })
      call.catch(() => undefined)
    }
    for (let k = 0; k < 500; k++) attempt(ANN)
    attempt(ANONYMOUS)
    await node.clock.pass(1_000)
    assert.equal(ofCalls().length, 31)
    await node.clock.pass(60_000)
    assert.deepEqual(lines.slice(31), [{ event: 'attempts not recorded', client: 'ann', attempts: 470 }])
    attempt(ANN)
    await node.clock.pass(1_000)
    assert.equal(ofCalls().length, 32)
  })

  it('by policies that were not admitted: only the attempt is recorded', async () => {
    const service = new CallTable(node.servedClients, () => 1, NO_PORTS)
    for (const principal of [ANN, ROOT]) {
      // Root leaves before the read is confirmed.
      const onGone = principal === ROOT ? queueMicrotask : () => undefined
      const client = {
        connection: 1,
        principal,
        remainingMs: 1_000,
        onGone,
        audit: audit.of(principal, 'host:1'),
      }
      service.call('setAccessPolicy', () => assert.fail('it was decoded'), client).catch(() => undefined)
      await new Promise(setImmediate)
      await node.clock.pass(100)
    }
    const recorded = ofCalls().map((line) => [line.client, line.result, 'changes' in line])
    assert.deepEqual(recorded, [
      ['ann', 'PERMISSION_DENIED', false],
      ['root', 'CANCELLED', false],
    ])
  })

  it('and keeps no large request while its claim waits', () => {
    const before = heapBytes()
    const ends = Array.from({ length: 500 }, (_, k) => {
      const fingerprint = Buffer.alloc(60_000, `${k}`).toString()
      return audit.of(ANN, 'host:1')('acquire', { names: ['a'], fingerprint })
    })
    const bytesEach = (heapBytes() - before) / ends.length
    assert.ok(bytesEach < 6_000, `${bytesEach} bytes each`)
  })

  it('and keeps no copy of the names of a claim that waits', async () => {
    const namesOf = () => Array.from({ length: 64 }, (_, k) => Buffer.alloc(500, `${k}/`).toString())
    node.submit({
      op: 'openSession',
      key: 101,
      ttlMs: 10_000,
      label: '',
      principal: { name: 'ann', roles: [] },
    })
    const replies = node.submit(...[0, 1].map((slot) => acquire(1, { key: 101, slot, names: namesOf() })))
    await node.clock.pass(10)
    assert.deepEqual(
      replies.map(({ kind }) => kind),
      ['granted', 'queued'],
    )
    const source = { isGone: false, onQueued: () => undefined, onReply: () => undefined }
    const before = heapBytes()
    const requests = Array.from({ length: 200 }, () => {
      const end = audit.of(ANN, 'host:1')('acquire', { names: namesOf() })
      const request = new PendingRequest(node.servedClients.context.attachments, source, 1, 1, 'acquire', end)
      request.onReply(replies[1]!)
      return request
    })
    const bytesEach = (heapBytes() - before) / requests.length
    assert.ok(bytesEach < 6_000, `${bytesEach} bytes each`)
    requests[0]!.endAudit!('PERMISSION_DENIED')
    assert.match(JSON.stringify(lines.at(-1)), /0\/0\/0\//)
  })

  it('by the texts of refused requests', () => {
    const names = Array.from({ length: 64 }, (_, k) => `${k}`.repeat(500))
    audit.of(ANN, 'host:1')('acquire', { names })('PERMISSION_DENIED')
    audit.of(ANN, 'host:1')('suspend', { name: 'a', note: 'x'.repeat(1_000_000) })('INVALID')
    assert.equal(lines.length, 2)
    assert.ok(JSON.stringify(lines).length < 3_000)
  })

  it('by requests that are too large to be performed, if they end before anything has checked that', () => {
    const begin = audit.of(ROOT, 'host:1')
    const long = 'x'.repeat(50_000)
    for (let k = 0; k < 20; k++) {
      begin('addMember', { id: 4, peerAddress: long })('CANCELLED')
      begin('setLogLevel', { level: long })('NO_LEADER')
      begin('suspend', { name: long })('TIMEOUT')
      begin('acquire', { names: Array(10_000).fill('a'), steal: true })('CANCELLED')
    }
    assert.equal(lines.length, 30)
    for (const line of lines) assert.ok(JSON.stringify(line).length < 2_000)
  })

  it('but has the whole of the largest valid request', () => {
    const names = Array.from({ length: 64 }, (_, k) => `${k}`.padEnd(512, '/'))
    audit.of(ROOT, 'host:1')('acquire', { names, steal: true })('CANCELLED')
    assert.deepEqual(Reflect.get(lines[0]!, 'names'), names)
  })

  /** The client leaves before it has a reply. */
  async function suspendAndLeave(principal: ClientIdentity, times: number): Promise<void> {
    const stream = node.servedClients.attach({
      connection: {},
      principal,
      audit: audit.of(principal, 'host:1'),
      send: (_, onWritten) => onWritten(),
      end: () => undefined,
    })
    const send = (frame: AttachRequest): void => deliver(stream, frame)
    send(helloOf({ id: 0, key: newKey() }))
    await node.clock.pass(100)
    node.diskStalled = true
    const suspend = operation('suspend', { name: 'a' })
    send({
      hello: undefined,
      requests: Array.from({ length: times }, (_, slot) => ({ slot, seq: 1, operation: suspend })),
    })
    await node.clock.pass(10)
    stream.onClosed()
    await node.clock.pass(10)
  }

  it('but has all interventions that were allowed, also if their client leaves before the reply', async () => {
    await suspendAndLeave(ROOT, 40)
    assert.equal(ofCalls().length, 40)
    assert.deepEqual(new Set(lines.map(({ result }) => result)), new Set(['CANCELLED']))
  })

  it('by a client that may not intervene, and leaves before the reply', async () => {
    await suspendAndLeave(ANN, 40)
    assert.equal(ofCalls().length, 30)
  })
})
