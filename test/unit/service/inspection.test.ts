import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import {
  type AcquireRequest,
  ClaimMode,
  ClaimRole,
  GetNameResponse,
  ListClaimsResponse,
  ListNamesResponse,
  NodeRole,
  type SessionCredentials,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import type { Operation } from '../../../src/protocol/operations.js'
import { UNUSED } from '../../../src/service/attachments/usage.js'
import { effort } from '../../support/full-run.js'
import { OneNode } from './one-node.js'
import { operation, PLAIN_CLAIM, PLAIN_CLAIM_STATE, PLAIN_NAME_STATE } from './plain.js'
import { CANCEL, newKey, RawStream } from './raw-stream.js'

function claimOf(names: string[], more: Partial<AcquireRequest> = {}): Operation {
  return operation('acquire', { names, ...more })
}

describe('inspection', () => {
  let node: OneNode
  let stream: RawStream
  before(async () => {
    node = await OneNode.inline()
    // Nothing renews this session, which all tests share.
    stream = await RawStream.attach(node.client, undefined, { ttlMs: 3_600_000 })
  })
  after(() => node.stop())

  let slot = 0
  async function acquireAll(...claims: string[][]): Promise<void> {
    await ask(...claims.map((names) => claimOf(names, { label: 'x'.repeat(200) })))
  }

  async function ask(...operations: Operation[]): Promise<void> {
    const requests = operations.map((operation) => ({ slot: ++slot, seq: 1, operation }))
    stream.send({ hello: undefined, requests })
    // A renewal would overtake them.
    assert.equal(await stream.answerTo(0, slot, CANCEL), 'cancelled', 'all requests are in the log')
  }

  async function list(prefix: string, after = '', limit = 0): Promise<{ names: string[]; more: boolean }> {
    const { names, hasMore: more } = await node.call('listNames', { prefix, after, pageSize: limit })
    return { names: names.map(({ name }) => name), more }
  }

  it('shows the holders of a name and its queue, with times and labels', async () => {
    const mine: SessionCredentials = { id: 0, key: newKey() }
    const { session } = await node.call('openSession', { ttlMs: 20_000, label: 'web-1', key: mine.key })
    const { token } = await node.call('acquire', {
      ...PLAIN_CLAIM,
      session,
      slot: 1,
      seq: 1,
      names: ['seen', 'seen too'],
      label: 'payout',
    })
    await acquireAll(['seen'])
    const { name: state } = await node.call('getName', { name: 'seen' })
    const [holder] = state!.holders
    assert.ok(holder!.ttlLeftMs > 0 && holder!.ttlLeftMs <= 20_000)
    assert.deepEqual(
      { ...holder, ttlLeftMs: 0, elapsedMs: 0 },
      {
        ...PLAIN_CLAIM_STATE,
        id: holder!.id,
        mode: ClaimMode.EXCLUSIVE,
        holdCount: 1,
        sessionId: session!.id,
        sessionLabel: 'web-1',
        label: 'payout',
        token,
        names: ['seen', 'seen too'],
      },
    )
    assert.deepEqual(
      [state!.waiters[0]?.sessionId, state!.waiters[0]?.token, state!.waiterCount],
      [stream.session.id, 0, 1],
    )
  })

  it('shows an empty state for a name that nobody uses', async () => {
    const { name } = await node.call('getName', { name: 'unused' })
    assert.deepEqual(name, { ...PLAIN_NAME_STATE, name: 'unused', revision: name!.revision, usage: UNUSED })
  })

  it('lists the holders, waiters or members of a name, a page at a time', async () => {
    const mode = ClaimMode.SHARED
    const readers = Array.from({ length: 250 }, () => claimOf(['line'], { mode }))
    await ask(...readers, ...Array.from({ length: 5 }, () => claimOf(['line'])))
    await ask(...Array.from({ length: 3 }, () => claimOf(['line'], { mode: ClaimMode.MEMBER })))
    const { name: state } = await node.call('getName', { name: 'line' })
    assert.deepEqual([state?.holderCount, state?.waiterCount, state?.memberCount], [250, 5, 3])
    assert.deepEqual([state?.holders.length, state?.waiters.length, state?.members.length], [100, 5, 3])

    const { HOLDER, WAITER, MEMBER } = ClaimRole
    const page = async (line: ClaimRole, after: number, limit: number) => {
      const { claims, hasMore: more } = await node.call('listClaims', {
        name: 'line',
        role: line,
        after,
        pageSize: limit,
      })
      return { tokens: claims.map(({ token }) => token), last: claims.at(-1)?.id ?? 0, more }
    }
    const first = await page(HOLDER, 0, 0)
    assert.deepEqual([first.tokens, first.more], [state?.holders.map(({ token }) => token), true])
    const second = await page(HOLDER, first.last, 1_000)
    assert.deepEqual([second.tokens.length, second.more], [150, false])
    assert.ok(second.tokens[0]! > first.tokens.at(-1)!)
    assert.deepEqual((await page(HOLDER, second.last, 1)).tokens, [])
    assert.deepEqual((await page(WAITER, 0, 3)).more, true)
    assert.deepEqual((await page(WAITER, 0, 5)).tokens, [0, 0, 0, 0, 0])
    assert.equal((await page(MEMBER, 0, 0)).tokens.length, 3)
    const { claims } = await node.call('listClaims', { name: 'unused', role: HOLDER, after: 0, pageSize: 0 })
    assert.deepEqual(claims, [])
  })

  it('refuses to list claims without a role, and after a claim that has left', async () => {
    const request = { name: 'line', role: ClaimRole.WAITER, after: 0, pageSize: 0 }
    const [waiter] = (await node.call('listClaims', request)).claims
    const holders = { ...request, role: ClaimRole.HOLDER, after: waiter!.id }
    const gone = await node.refusalOf('listClaims', holders)
    assert.equal(gone.code, 'NOT_HELD')
    assert.match(
      gone.message,
      /claim \d+ is no longer one of the holders of 'line'; start again at the first page/,
    )
    assert.equal(
      (await node.refusalOf('listClaims', { ...request, role: ClaimRole.UNSPECIFIED })).code,
      'INVALID',
    )
    assert.equal((await node.refusalOf('listClaims', { ...request, name: '' })).code, 'INVALID')
  })

  it('lists the open sessions, a page at a time', async () => {
    const key = newKey()
    const { session } = await node.call('openSession', { ttlMs: 20_000, label: 'cron', key })
    const claims = { ...PLAIN_CLAIM, session, seq: 1 }
    await node.call('acquire', { ...claims, slot: 1, names: ['of cron'] })
    const late = await node.refusalOf('acquire', { ...claims, slot: 2, names: ['of cron'] }, 1_000)
    assert.equal(late.status, 'DEADLINE_EXCEEDED')
    const { sessions: all, hasMore: more } = await node.call('listSessions', { after: 0, pageSize: 1_000 })
    assert.equal(more, false)
    const ids = all.map(({ id }) => id)
    assert.deepEqual(
      ids,
      [...ids].sort((a, b) => a - b),
    )
    const { ttlLeftMs, ageMs: openMs, ...rest } = all.at(-1)!
    assert.deepEqual(rest, {
      id: session!.id,
      label: 'cron',
      ttlMs: 20_000,
      heldCount: 1,
      waitingCount: 1,
      user: undefined,
    })
    assert.ok(ttlLeftMs > 0 && ttlLeftMs <= 20_000 && openMs < 10_000)
    const first = await node.call('listSessions', { after: 0, pageSize: 1 })
    assert.deepEqual([first.sessions.map(({ id }) => id), first.hasMore], [ids.slice(0, 1), true])
    const next = await node.call('listSessions', { after: ids[0]!, pageSize: 0 })
    assert.deepEqual(
      next.sessions.map(({ id }) => id),
      ids.slice(1),
    )
    await node.call('closeSession', { session })
    const { sessions } = await node.call('listSessions', { after: ids.at(-2)!, pageSize: 0 })
    assert.deepEqual(sessions, [])
  })

  it('keeps the state of one name, and each page of its claims, within the size of a message', async () => {
    const names = Array.from({ length: 64 }, (_, k) => `big/${k}/`.padEnd(512, '.'))
    const data = 'x'.repeat(LIMITS.dataBytesMax)
    for (const mode of [ClaimMode.SHARED, ClaimMode.EXCLUSIVE])
      for (let k = 0; k < 100; k++) await ask(claimOf(names, { mode, data }))
    const { name } = await node.call('getName', { name: names[0]! })
    assert.deepEqual([name?.holderCount, name?.waiterCount], [100, 100])
    assert.ok(name!.holders.length >= 1 && name!.holders.length < 100)
    const bytes = GetNameResponse.encode({ name }).finish().length
    assert.ok(bytes <= NODE_LIMITS.pageBytesMax, `${bytes} bytes`)
    const ids: number[] = []
    for (let more = true; more;) {
      const request = { name: names[0]!, role: ClaimRole.WAITER, after: ids.at(-1) ?? 0, pageSize: 1_000 }
      const page = await node.call('listClaims', request)
      assert.ok(ListClaimsResponse.encode(page).finish().length <= NODE_LIMITS.pageBytesMax)
      ids.push(...page.claims.map(({ id }) => id))
      more = page.hasMore
    }
    assert.equal(new Set(ids).size, 100)
  })

  it('has fewer claims on a page if their names are long', async () => {
    const names = Array.from({ length: 50 }, (_, k) => `long/${k}/`.padEnd(64, '.'))
    for (let k = 0; k < 20; k++) await ask(claimOf(names, { mode: ClaimMode.SHARED }))
    const request = { name: names[0]!, role: ClaimRole.HOLDER, after: 0, pageSize: 1_000 }
    const { claims, hasMore } = await node.call('listClaims', request)
    assert.deepEqual([claims.length, hasMore], [10, true])
  })

  it('lists names in order, by prefix, a page at a time', async () => {
    const names = Array.from({ length: 250 }, (_, k) => `page/${String(k).padStart(3, '0')}`)
    await acquireAll(...names.map((name) => [name]).reverse())
    assert.deepEqual(
      await list('page/'),
      { names: names.slice(0, 100), more: true },
      'a page of the server’s size',
    )
    assert.deepEqual(await list('page/', names[9], 3), { names: names.slice(10, 13), more: true })
    assert.deepEqual(
      await list('page/', 'page/0005', 1),
      { names: ['page/001'], more: true },
      'after what is none',
    )
    assert.deepEqual(await list('page/', '', 250), { names, more: false }, 'exactly all')
    assert.deepEqual(await list('page/', names[248], 7), { names: names.slice(249), more: false })
    assert.deepEqual(await list('page/', names[249]), { names: [], more: false })
    assert.deepEqual(await list('page/24', '', 2 ** 32 - 1), { names: names.slice(240), more: false })
    assert.deepEqual(await list('nothing'), { names: [], more: false })
  })

  it('keeps each page of names within the size that every gRPC client accepts by default', async () => {
    // About 4.5 KB a name, so that a page is full before it has a thousand. Pages that begin at different names end at
    // different distances from the limit: some within the few bytes a name that surround it.
    const claims = Array.from({ length: 160 }, (_, claim) =>
      Array.from({ length: 8 }, (_, n) => `large/${100 + claim}/${n}`),
    )
    for (const [k, names] of claims.entries())
      await ask(claimOf(names, { data: 'x'.repeat(4_000 + 9 * (k % 50)) }))
    for (let begin = 0; begin < effort(4, 20); begin++) {
      const after = claims[begin]![0]!
      const page = await node.call('listNames', { prefix: 'large/', after, pageSize: 1_000 })
      assert.ok(page.hasMore && page.names.length < 1_000)
      const bytes = ListNamesResponse.encode(page).finish().length
      assert.ok(
        bytes <= NODE_LIMITS.pageBytesMax && bytes > NODE_LIMITS.pageBytesMax - 10_000,
        `${bytes} bytes`,
      )
    }
    const all: string[] = []
    for (let more = true; more;) {
      const page = await list('large/', all.at(-1), 1_000)
      all.push(...page.names)
      more = page.more
    }
    assert.deepEqual(all, claims.flat(), 'pages continue one another')
  })

  it('counts sessions and names in the status, and names the leader', async () => {
    await node.openSession()
    const status = await node.call('getStatus', {})
    assert.deepEqual(
      [status.clusterId, status.nodeId, status.role, status.topology?.leaderId],
      ['test', 1, NodeRole.LEADER, 1],
    )
    assert.ok(
      status.sessionCount >= 2 && status.nameCount >= 250 && status.appliedIndex <= status.commitIndex,
    )
  })
})
