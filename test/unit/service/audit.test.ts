import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { Metadata } from '@grpc/grpc-js'
import type { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { connect } from '../../../src/client/index.js'
import { version } from '../../../src/platform/version.js'
import {
  AccessEffect,
  type AccessPolicy,
  AccessVerb,
  type SessionCredentials,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { AuditedOperations } from '../../../src/service/audit-log/audit.js'
import { verifyAuditLog } from '../../../src/service/audit-log/verify.js'
import { TestIssuer } from '../platform/jwt/issuer.js'
import { CallError, OneNode, until } from './one-node.js'
import { PLAIN_CLAIM } from './plain.js'

type Line = Readonly<Record<string, unknown>>

/** A node with an audit log, and clients that show who they are. */
class AuditedNode {
  readonly #issuer: TestIssuer
  readonly #directory: string
  readonly node: OneNode

  private constructor(issuer: TestIssuer, directory: string, node: OneNode) {
    this.#issuer = issuer
    this.#directory = directory
    this.node = node
  }

  static async start(operations: AuditedOperations): Promise<AuditedNode> {
    const issuer = await TestIssuer.create('ES256')
    const directory = join(issuer.directory, 'audit')
    const audit = { directory, operations, maxFileBytes: 1_000_000, maxFiles: 10 }
    return new AuditedNode(issuer, directory, await OneNode.inline(1, { jwt: issuer.config, audit }))
  }

  async stop(): Promise<void> {
    await this.node.stop()
    assert.deepEqual((await verifyAuditLog(this.#directory))?.problems, [])
    await this.#issuer.remove()
  }

  tokenOf(client: string): Promise<string> {
    return this.#issuer.token({ sub: client, roles: client === 'root' ? ['admin'] : [] })
  }

  /** Resolves with the response, or with the code of the refusal. */
  async call(client: string, method: keyof LockkeeperClient, request: object): Promise<unknown> {
    const metadata = new Metadata()
    metadata.set('authorization', `Bearer ${client === '' ? 'unknown' : await this.tokenOf(client)}`)
    return await new Promise((resolve) => {
      const call = this.node.client[method] as (...args: unknown[]) => unknown
      call.call(this.node.client, request, metadata, (error: never, response: unknown) =>
        resolve(error === null ? response : new CallError(error).code),
      )
    })
  }

  async sessionOf(client: string): Promise<SessionCredentials> {
    const opened = await this.call(client, 'openSession', { ttlMs: 60_000, label: '', key: 0 })
    return (opened as { session: SessionCredentials }).session
  }

  async setPolicy(ifRevision: number, policy: Partial<AccessPolicy>): Promise<void> {
    const whole = { enabled: false, roles: [], users: [], tokens: [], ...policy }
    assert.deepEqual(await this.call('root', 'setAccessPolicy', { ifRevision, policy: whole }), {
      revision: ifRevision + 1,
    })
  }

  /** Without what differs each time. */
  lines(): Line[] {
    return this.linesWithSessions().map(({ session, label, ...rest }) => rest)
  }

  linesWithSessions(): Line[] {
    if (!existsSync(this.#directory)) return []
    const texts = readdirSync(this.#directory).map((name) =>
      readFileSync(join(this.#directory, name), 'utf8'),
    )
    return texts
      .flatMap((text) => text.split('\n').slice(0, -1))
      .map((line) => {
        const { prev, seq, time, address, applied, heldMs, ...rest } = JSON.parse(line)
        if (rest.call !== undefined) assert.match(address, /^127\.0\.0\.1:\d+$/)
        assert.equal(new Date(time).toISOString(), time)
        return rest
      })
  }

  /** The next lines after these, as soon as they are written. */
  async linesAfter(count: number, expected: readonly Line[]): Promise<void> {
    await until(() => this.lines().length >= count + expected.length)
    assert.deepEqual(this.lines().slice(count), expected)
  }
}

describe('the audit log of a node', { timeout: 60_000 }, () => {
  let audited: AuditedNode
  before(async () => {
    audited = await AuditedNode.start('interventions')
  })
  after(() => audited.stop())

  const by = (client: string, roles: readonly string[] = []) => ({ client, roles })
  const ROOT = by('root', ['admin'])

  it('begins with the start of the node', () => audited.linesAfter(0, [{ event: 'node started', version }]))

  it('has interventions, and neither plain locks nor reads', async () => {
    const { node } = audited
    await using ann = await connect(node.address, { token: await audited.tokenOf('ann') })
    await using root = await connect(node.address, { token: await audited.tokenOf('root') })
    const lock = await ann.lock('payout')
    await ann.get('payout')
    await root.requestRelease('payout', { note: 'soon' })
    await root.forceRelease('payout', { token: lock.token })
    await root.suspend('payout', { forMs: 60_000 })
    await root.resume('payout')
    await root.resize('pool', 3)
    await using _ = await ann.lock('payout')
    const stolen = await root.lock('payout', { steal: true })
    await stolen.release()
    const names = ['payout']
    await audited.linesAfter(1, [
      { ...ROOT, call: 'requestRelease', names, note: 'soon', result: 'OK', count: 1 },
      { ...ROOT, call: 'forceRelease', names, token: lock.token, result: 'OK', count: 1 },
      { ...ROOT, call: 'suspend', names, forMs: 60_000, result: 'OK' },
      { ...ROOT, call: 'resume', names, result: 'OK' },
      { ...ROOT, call: 'resize', names: ['pool'], capacity: 3, result: 'OK' },
      { ...ROOT, call: 'acquire', names, steal: true, result: 'OK', token: stolen.token },
    ])
  })

  it('has the same interventions as unary calls, and those of the cluster', async () => {
    const count = audited.lines().length
    const session = await audited.sessionOf('root')
    const suspension = { session, slot: 1, seq: 1, name: 'a', forMs: 0, note: '' }
    await audited.call('root', 'suspend', suspension)
    const steal = { ...PLAIN_CLAIM, session, slot: 1, seq: 2, names: ['b'], steal: true }
    const { token } = (await audited.call('root', 'acquire', steal)) as { token: number }
    await audited.call('root', 'addMember', {
      id: 2,
      peerAddress: '127.0.0.1:1',
      clientAddress: '127.0.0.1:2',
    })
    await audited.call('root', 'promoteMember', { id: 3 })
    await audited.call('root', 'removeMember', { id: 2 })
    await audited.call('root', 'transferLeadership', { id: 1 })
    const backup = audited.node.client.backup({}, new Metadata())
    await new Promise((resolve) => backup.on('data', () => undefined).on('end', resolve))
    const names: string[] = []
    await audited.linesAfter(count, [
      { ...ROOT, call: 'suspend', names: ['a'], result: 'OK' },
      { ...ROOT, call: 'acquire', names: ['b'], steal: true, result: 'OK', token },
      {
        ...ROOT,
        call: 'addMember',
        names,
        id: 2,
        peerAddress: '127.0.0.1:1',
        clientAddress: '127.0.0.1:2',
        result: 'OK',
      },
      { ...ROOT, call: 'promoteMember', names, id: 3, result: 'INVALID' },
      { ...ROOT, call: 'removeMember', names, id: 2, result: 'OK' },
      { ...ROOT, call: 'transferLeadership', names, id: 1, result: 'OK', leaderId: 1 },
      { ...by(''), call: 'backup', names, result: 'OK' },
    ])
  })

  it('has what a change of the access policy has changed, without secrets, and then refused attempts', async () => {
    const count = audited.lines().length
    const session = await audited.sessionOf('ann')
    const hash = '0123456789abcdef'.repeat(4)
    const rules = [{ effect: AccessEffect.ALLOW, verb: AccessVerb.ACQUIRE, prefix: 'orders/' }]
    const roles = [{ name: 'orders', rules, quota: undefined }]
    const users = [{ name: 'ann', roles: ['orders'] }]
    await audited.setPolicy(0, { roles, users, tokens: [{ hash, user: 'ann' }] })
    await audited.setPolicy(1, { roles, users, enabled: true })
    await using ann = await connect(audited.node.address, { token: await audited.tokenOf('ann') })
    await assert.rejects(ann.lock('payout'), { code: 'PERMISSION_DENIED' })
    await assert.rejects(connect(audited.node.address, { token: await audited.tokenOf('ben') }))
    const claim = { ...PLAIN_CLAIM, session, slot: 1, seq: 1, names: ['payout'] }
    assert.equal(await audited.call('ann', 'acquire', claim), 'PERMISSION_DENIED')
    assert.equal(await audited.call('ann', 'getName', { name: 'payout' }), 'PERMISSION_DENIED')
    assert.equal(await audited.call('ben', 'keepAlive', { session }), 'SESSION_FOREIGN')
    assert.equal(await audited.call('', 'getName', { name: 'payout' }), 'UNAUTHENTICATED')
    const names = ['payout']
    const policy = { ...ROOT, call: 'setAccessPolicy', names: [], result: 'OK' }
    const token = `token ${hash.slice(0, 12)} of 'ann'`
    const added = [
      "role 'orders'",
      "role 'orders': allow acquire 'orders/'",
      "user 'ann': role 'orders'",
      token,
    ]
    const result = 'PERMISSION_DENIED'
    await audited.linesAfter(count, [
      { ...policy, changes: added.map((what) => `+ ${what}`), revision: 1 },
      {
        ...policy,
        changes: ['- access control is disabled', `- ${token}`, '+ access control is enabled'],
        revision: 2,
      },
      { ...by('ann'), call: 'acquire', names, result },
      { ...by('ben'), call: 'attach', names: [], result },
      { ...by('ann'), call: 'acquire', names, result },
      { ...by('ann'), call: 'getName', names, result },
      { ...by('ben'), call: 'keepAlive', names: [], result: 'SESSION_FOREIGN' },
      { ...by(''), call: 'getName', names: [], result: 'UNAUTHENTICATED' },
    ])
  })
})

describe('an audit log of all operations', { timeout: 60_000 }, () => {
  it('has locks, releases and losses, too', async () => {
    const audited = await AuditedNode.start('all')
    const { node } = audited
    const client = 'ann'
    const ann = await connect(node.address, { token: await audited.tokenOf(client), label: 'ann@host-1' })
    const { id } = ann.session
    const lock = await ann.lock('a')
    await lock.release()
    const names = ['b', 'c']
    const { token } = await ann.lock(names)
    await ann.close({ waitFor: 'work' })
    await until(() => audited.lines().length >= 7)
    const lines = audited.lines().slice(1)
    assert.deepEqual(
      lines.filter(({ call }) => call !== undefined),
      [
        { client, roles: [], call: 'acquire', names: ['a'], result: 'OK', token: lock.token },
        { client, roles: [], call: 'release', names: ['a'], token: lock.token, result: 'OK' },
        { client, roles: [], call: 'acquire', names, result: 'OK', token },
        { client, roles: [], call: 'closeSession', names: [], result: 'OK' },
      ],
    )
    assert.deepEqual(
      lines.filter(({ event }) => event !== undefined),
      [
        { event: 'lock released', names: ['a'], token: lock.token, reason: 'released' },
        { event: 'lock released', names, token, reason: 'closed' },
      ],
    )
    for (const line of audited.linesWithSessions().slice(1))
      assert.deepEqual([line.session, line.label], [id, 'ann@host-1'])
    await audited.stop()
  })

  it('names the session that has lost a lock, and no session that the caller may not use', async () => {
    const audited = await AuditedNode.start('all')
    const opened = await audited.call('ann', 'openSession', { ttlMs: 60_000, label: 'cron-2', key: 0 })
    const { session } = opened as { session: SessionCredentials }
    const claim = { ...PLAIN_CLAIM, session, slot: 1, seq: 1, names: ['payout'] }
    await audited.call('ann', 'acquire', claim)
    await audited.call('ben', 'acquire', { ...claim, seq: 2 })
    await audited.call('root', 'endSession', { id: session.id })
    await until(() => audited.lines().some(({ event }) => event === 'lock lost'))
    const found = audited
      .linesWithSessions()
      .filter(({ names }) => String(names) === 'payout')
      .map((line) => [line.client ?? line.event, line.session, line.label])
    assert.deepEqual(found, [
      ['ann', session.id, 'cron-2'],
      ['ben', undefined, undefined],
      ['lock lost', session.id, 'cron-2'],
    ])
    await audited.stop()
  })
})
