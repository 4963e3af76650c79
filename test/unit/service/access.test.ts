import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Policy, PolicyRule } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import type { PolicyVerb } from '../../../src/machine/commands/policy.js'
import { Machine } from '../../../src/machine/machine.js'
import {
  AccessVerb,
  CheckAccessResponse,
  GetAccessPolicyResponse,
  GetNameResponse,
  ListNamesResponse,
  LockkeeperService,
  OpenSessionResponse,
  WatchResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import {
  type AnyMethod,
  METHODS,
  type RequestTo,
  type StreamingMethod,
  type UnaryMethod,
} from '../../../src/protocol/methods.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { Proposals } from '../../../src/replica/proposals/proposals.js'
import { ANONYMOUS, type ClientIdentity } from '../../../src/service/access/client-identity.js'
import { Permission } from '../../../src/service/access/permissions.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { AttachedStream } from '../../../src/service/stream/attached-stream.js'
import { WatchedName } from '../../../src/service/watch/watched-name.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { CALLS, KEY, SESSION } from './every-call.js'
import { PLAIN_CLAIM } from './plain.js'
import { KEEP_ALIVE } from './raw-stream.js'
import { deliver } from './stream-by-hand.js'

const ROOT: ClientIdentity = { ...ANONYMOUS, name: 'root', roles: ['admin'] }
const ANN: ClientIdentity = { ...ANONYMOUS, name: 'ann' }

function allow(verb: PolicyVerb, prefix = ''): PolicyRule {
  return { effect: 'allow', verb, prefix }
}

/** A leader on which `ann` has session 1, a claim on `door` with token 1, and then only these permissions. */
class GuardedNode {
  readonly #node: HandDrivenNode
  readonly #service: CallTable
  /** Of the next policy. */
  quota = DEFAULT_USER_QUOTA

  private constructor(node: HandDrivenNode) {
    this.#node = node
    this.#service = new CallTable(node.servedClients, () => 1, NO_PORTS)
  }

  static async start(...rules: PolicyRule[]): Promise<GuardedNode> {
    const node = new GuardedNode(await HandDrivenNode.leading())
    await node.call('openSession', { key: KEY, ttlMs: 60_000, label: '' }, ANN)
    await node.call('acquire', { ...CALLS.acquire[0], slot: 9, names: ['door'] }, ANN)
    await node.setRules(...rules)
    return node
  }

  async setRules(...rules: PolicyRule[]): Promise<void> {
    await this.setRoles([rules])
  }

  /** The rules of each role. */
  async setRoles(all: readonly PolicyRule[][]): Promise<void> {
    const replies = this.submitRoles(all)
    await this.#node.clock.pass(10)
    assert.equal(replies[0]?.kind, 'done')
  }

  submitRoles(all: readonly PolicyRule[][]) {
    const roles = all.map((rules, k) => ({ name: k === 0 ? 'role' : `role ${k}`, rules, quota: this.quota }))
    const users = [{ name: 'ann', roles: roles.map(({ name }) => name) }]
    const policy: Policy = { isEnabled: true, roles, users, tokens: [] }
    const { revision: ifRevision } = this.#node.replica.machine.access
    return this.#node.submit({ op: 'setAccessPolicy', by: ROOT, ifRevision, policy })
  }

  turn(): Promise<void> {
    return this.#node.clock.nextTurn()
  }

  metrics(): Promise<string> {
    return this.#node.metrics()
  }

  get rolesOfSession(): readonly string[] | undefined {
    return this.#node.replica.machine.sessions.get(1)?.principal.roles
  }

  /** The outcomes of the same call, made repeatedly in one turn. */
  async atOnce<M extends UnaryMethod>(count: number, method: M, request: RequestTo<M>): Promise<string[]> {
    const client = { connection: 1, principal: ANN, remainingMs: 1_000, onGone: () => undefined }
    const codes = Array.from({ length: count }, () =>
      codeOf(this.#service.call(method, () => request, client)),
    )
    await this.#node.clock.pass(2_000)
    return await Promise.all(codes)
  }

  /** The outcomes of `count` calls that set the policy at once, and how many of their requests were decoded. */
  async policiesAtOnce(count: number): Promise<{ codes: string[]; decoded: number }> {
    const client = { connection: 1, principal: ANN, remainingMs: 1_000, onGone: () => undefined }
    let decoded = 0
    const decode = () => {
      decoded++
      return { policy: undefined, ifRevision: 0 }
    }
    const codes = Array.from({ length: count }, () =>
      codeOf(this.#service.call('setAccessPolicy', decode, client)),
    )
    await this.#node.clock.pass(2_000)
    return { codes: await Promise.all(codes), decoded }
  }

  /** An Attach stream that continues session 1. Returns the codes with which it ends. */
  async attach(principal: ClientIdentity): Promise<readonly (string | undefined)[]> {
    const ends: (string | undefined)[] = []
    this.#attach(principal, SESSION, ends)
    await this.#node.clock.pass(10)
    return ends
  }

  /** Each with a new session. Returns the last one. */
  async attachMany(count: number, principal: ClientIdentity): Promise<AttachedStream> {
    const streams = Array.from({ length: count }, (_, k) =>
      this.#attach(principal, { id: 0, key: 1_000 + k }, []),
    )
    await this.#node.clock.pass(100)
    return streams.at(-1)!
  }

  #attach(principal: ClientIdentity, session: typeof SESSION, ends: (string | undefined)[]): AttachedStream {
    const stream = this.#node.servedClients.attach({
      connection: {},
      principal,
      send: (_, onWritten) => onWritten(),
      end: (refusal) => void ends.push(refusal?.code),
    })
    const hello = { session, ttlMs: 60_000, label: '', clusterId: '' }
    deliver(stream, { hello, requests: [] })
    return stream
  }

  /** What the watches of `ann` share. */
  watched(name: string): WatchedName {
    return new WatchedName(this.#node.servedClients.context, name, ANN)
  }

  /** Rejects when the watch ends. */
  async watch(
    name: string,
    principal = ANN,
    onGone: (leave: () => void) => void = () => undefined,
  ): Promise<void> {
    const client = { connection: 2, principal, remainingMs: Infinity, onGone }
    await this.#service.stream('watch', { name, afterRevision: undefined }, client, async () => undefined)
  }

  /** Resolves with the encoded response, or with the first one of a stream; rejects as the call does. */
  async call<M extends AnyMethod>(method: M, request: RequestTo<M>, principal = ANN): Promise<Uint8Array> {
    const client = { connection: 1, principal, remainingMs: 1_000, onGone: () => undefined }
    const answered = METHODS[method].responseStream
      ? new Promise((resolve, reject) => {
          const put = async (response: unknown): Promise<void> => resolve(response)
          this.#service.stream(method as StreamingMethod, request as never, client, put).catch(reject)
        })
      : this.#service.call(method as UnaryMethod, () => request as never, client)
    answered.catch(() => undefined)
    await this.#node.clock.pass(2_000)
    return (await answered) as Uint8Array
  }
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call
    return 'OK'
  } catch (error) {
    if (error instanceof RefusalError) return error.code
    throw error
  }
}

describe('access control of the calls', () => {
  it('knows each call of the contract', () => {
    const { attach: _, ...others } = LockkeeperService
    assert.deepEqual(Object.keys(CALLS).sort(), Object.keys(others).sort())
  })

  for (const [name, [request, verb]] of Object.entries(CALLS)) {
    const method = name as AnyMethod
    const call = (node: GuardedNode, as = ANN) => codeOf(node.call(method, request as never, as))
    if (verb === undefined)
      it(`${method} needs a role, and no permission`, async () => {
        const node = await GuardedNode.start()
        assert.notEqual(await call(node), 'PERMISSION_DENIED')
      })
    else
      it(`${method} needs the permission '${verb}', and ${method === 'settle' ? 'acquire' : 'no other'}`, async () => {
        const others = Object.values(CALLS).flatMap(([, each]) =>
          each === undefined || each === verb ? [] : [allow(each)],
        )
        const node = await GuardedNode.start(...others)
        assert.equal(await call(node), 'PERMISSION_DENIED')
        await node.setRules(allow(verb), ...(method === 'settle' ? [allow('acquire')] : []))
        const again = { ...request, seq: 2 } as never
        assert.notEqual(await codeOf(node.call(method, again)), 'PERMISSION_DENIED')
      })
    // It reports each session of another client as not renewed: see `batched-renewals.test.ts`.
    if (method === 'keepAliveSessions') continue
    it(`${method} is refused without a credential`, async () => {
      const code = await call(await GuardedNode.start(), ANONYMOUS)
      // The session of another client.
      assert.ok(['PERMISSION_DENIED', 'SESSION_FOREIGN'].includes(code), code)
    })
  }
})

describe('a request that sets the access policy', () => {
  it('is not decoded if its client lacks the permission', async () => {
    const node = await GuardedNode.start(allow('acquire'))
    assert.deepEqual(await node.policiesAtOnce(1), { codes: ['PERMISSION_DENIED'], decoded: 0 })
  })

  it('counts once for the quota, also if its client lacks the permission', async () => {
    const node = await GuardedNode.start()
    node.quota = { ...DEFAULT_USER_QUOTA, requestsPerSecond: 1 }
    await node.setRules()
    assert.deepEqual(await node.policiesAtOnce(2), { codes: ['PERMISSION_DENIED', 'BUSY'], decoded: 0 })
    await node.setRules(allow('admin'))
    assert.deepEqual(await node.policiesAtOnce(2), { codes: ['INVALID', 'BUSY'], decoded: 1 })
  })

  it('is refused with BUSY, and not decoded, while two others are in progress', async () => {
    const node = await GuardedNode.start(allow('admin'))
    const expected = { codes: ['INVALID', 'INVALID', 'BUSY', 'BUSY'], decoded: 2 }
    assert.deepEqual(await node.policiesAtOnce(4), expected)
    assert.deepEqual(await node.policiesAtOnce(4), expected)
  })
})

describe('the permission of a call', () => {
  it('is that of the new state if a snapshot is installed while the call waits', () => {
    const replica = { machine: new Machine() }
    const permission = Permission.for('getName', { name: 'door' }, ANN, { replica })
    replica.machine = new Machine()
    const policy: Policy = { isEnabled: true, roles: [], users: [], tokens: [] }
    const enable = { op: 'setAccessPolicy', by: ROOT, ifRevision: 0, policy } as const
    replica.machine.apply({ at: 1, commands: [enable] })
    assert.throws(() => permission.check(), { code: 'PERMISSION_DENIED' })
  })
})

describe('a client sees only names that it may read', () => {
  const secretAndOwn = { ...PLAIN_CLAIM, session: SESSION, slot: 1, seq: 1, names: ['own', 'secret'] }

  it('in lists, and in claims on several names', async () => {
    const node = await GuardedNode.start(allow('acquire'))
    await node.call('acquire', secretAndOwn)
    await node.setRules(allow('read', 'own'), allow('watch', 'own'))
    const { names } = ListNamesResponse.decode(await node.call('listNames', CALLS.listNames[0]))
    assert.deepEqual(
      names.map(({ name, holders }) => [name, holders.map((holder) => holder.names)]),
      [['own', [['own']]]],
    )
    const { name } = GetNameResponse.decode(await node.call('getName', { name: 'own' }))
    assert.deepEqual(name?.holders[0]?.names, ['own'])
    void node.watch('own', ROOT)
    const { state } = WatchResponse.decode(
      await node.call('watch', { name: 'own', afterRevision: undefined }),
    )
    assert.deepEqual(state?.holders[0]?.names, ['own'])
    const all = GetNameResponse.decode(await node.call('getName', { name: 'own' }, ROOT))
    assert.deepEqual(all.name?.holders[0]?.names, ['own', 'secret'])
  })

  it('in several steps if there are hidden names between many rules, and no page is empty', async (t) => {
    const node = await GuardedNode.start(allow('acquire'))
    const ids = Array.from({ length: 5 * 256 }, (_, k) => `${1_000 + k}`)
    const all = [...ids.map((id) => `${id}/secret`), '1010/own', `${ids.at(-1)}/own`]
    for (let slot = 0; 64 * slot < all.length; slot++)
      await node.call('acquire', {
        ...secretAndOwn,
        slot: 10 + slot,
        names: all.slice(64 * slot, 64 * slot + 64),
      })
    const rules = ids.map((id) => allow('read', `${id}/own`))
    await node.setRoles([0, 1, 2, 3, 4].map((k) => rules.slice(256 * k, 256 * k + 256)))
    const steps = t.mock.method(Machine.prototype, 'names')
    const pageAfter = async (after: string) => {
      const response = await node.call('listNames', { ...CALLS.listNames[0], prefix: '', after })
      const { names, hasMore } = ListNamesResponse.decode(response)
      return [names.map(({ name }) => name), hasMore, steps.mock.callCount()]
    }
    assert.deepEqual(await pageAfter(''), [['1010/own'], true, 1])
    assert.deepEqual(await pageAfter('1010/own'), [[all.at(-1)], false, 4])
  })

  it('in changes, even if a response of a moment ago had more', async () => {
    const node = await GuardedNode.start(allow('acquire'), allow('read'))
    await node.call('acquire', secretAndOwn)
    const watched = node.watched('own')
    const namesShown = () =>
      WatchResponse.decode(watched.changes(1, 1).bytes).changes.map(({ claim }) => claim?.names)
    assert.deepEqual(namesShown(), [['own', 'secret']])
    await node.setRules(allow('read', 'own'))
    assert.deepEqual(namesShown(), [['own']])
    watched.stop()
  })

  it('and a watch ends when the policy changes', async () => {
    const node = await GuardedNode.start(allow('watch'))
    const end = codeOf(node.watch('door'))
    await node.setRules()
    assert.equal(await end, 'NO_LEADER')
    assert.equal(
      await codeOf(node.call('watch', { name: 'door', afterRevision: undefined })),
      'PERMISSION_DENIED',
    )
  })
})

describe('a quota of a user', () => {
  it('limits its watches on one node', async () => {
    const node = await GuardedNode.start()
    node.quota = { ...node.quota, watches: 2 }
    await node.setRules(allow('watch'))
    const watch = () => codeOf(node.call('watch', { name: 'door', afterRevision: undefined }))
    assert.deepEqual([await watch(), await watch(), await watch()], ['OK', 'OK', 'LIMIT'])
  })

  it('counts a watch that ends only once, however often its client leaves', async () => {
    const node = await GuardedNode.start()
    node.quota = { ...node.quota, watches: 2 }
    await node.setRules(allow('watch'))
    // What happens when a client leaves, by watch.
    const leave: (() => void)[][] = []
    const watch = () => {
      const actions: (() => void)[] = []
      leave.push(actions)
      node.watch('door', ANN, (action) => actions.push(action)).catch(() => undefined)
    }
    watch()
    watch()
    await node.call('listNames', CALLS.listNames[0])
    for (const action of [...leave[0]!, ...leave[0]!]) action()
    watch()
    await node.call('listNames', CALLS.listNames[0])
    assert.equal(await codeOf(node.call('watch', { name: 'door', afterRevision: undefined })), 'LIMIT')
    assert.match(await node.metrics(), /^lockkeeper_quota_refusals_total\{resource="watches",.*\} 1$/m)
  })

  it('limits its requests per second, but not renewals', async () => {
    const node = await GuardedNode.start()
    node.quota = { ...node.quota, requestsPerSecond: 3 }
    await node.setRules(allow('read'))
    const all = await node.atOnce(5, 'getName', { name: 'door' })
    assert.deepEqual(all, ['OK', 'OK', 'OK', 'BUSY', 'BUSY'])
    assert.deepEqual(await node.atOnce(5, 'keepAlive', { session: SESSION }), Array(5).fill('OK'))
    assert.match(await node.metrics(), /^lockkeeper_quota_refusals_total\{resource="requests",.*\} 2$/m)
  })
})

describe('the access policy', () => {
  it('is read as it was written, by administrators', async () => {
    const node = await GuardedNode.start(allow('read', 'own/'))
    const read = GetAccessPolicyResponse.decode(await node.call('getAccessPolicy', {}, ROOT))
    assert.equal(read.revision, 1)
    const written = await node.call('setAccessPolicy', { policy: read.policy, ifRevision: 1 }, ROOT)
    assert.deepEqual(LockkeeperService.setAccessPolicy.responseDeserialize(Buffer.from(written)), {
      revision: 1,
    })
    assert.deepEqual(read.policy?.users, [{ name: 'ann', roles: ['role'] }])
  })

  it('tells who may do what, and why', async () => {
    const node = await GuardedNode.start(allow('read', 'own/'))
    const ask = async (resource: string, as = ANN, user = '') =>
      CheckAccessResponse.decode(
        await node.call('checkAccess', { user, roles: [], verb: AccessVerb.READ, resource }, as),
      )
    const { allowed, role, rule } = await ask('own/1')
    assert.deepEqual([allowed, role, rule?.prefix], [true, 'role', 'own/'])
    assert.equal((await ask('other')).allowed, false)
    assert.equal((await ask('own/1', ROOT, 'ann')).allowed, true)
  })

  it('gives a session the roles that its client has when it connects again', async () => {
    const node = await GuardedNode.start()
    const promoted = { ...ANN, roles: ['admin'] }
    const opened = await node.call('openSession', { key: KEY, ttlMs: 60_000, label: '' }, promoted)
    assert.equal(OpenSessionResponse.decode(opened).session?.id, 1)
    assert.equal(
      await codeOf(node.call('acquire', { ...CALLS.acquire[0], names: ['other'] }, promoted)),
      'OK',
    )
    assert.deepEqual(node.rolesOfSession, ['admin'])
    await node.attach(ANN)
    assert.deepEqual(node.rolesOfSession, [])
  })

  it('takes roles from a session that its client has lost, also without a new connection', async () => {
    const node = await GuardedNode.start()
    const promoted = { ...ANN, roles: ['admin'] }
    await node.call('keepAlive', { session: SESSION }, promoted)
    assert.deepEqual(node.rolesOfSession, ['admin'])
    const next = { ...CALLS.acquire[0], names: ['other'] }
    assert.equal(await codeOf(node.call('acquire', next)), 'PERMISSION_DENIED')
    assert.deepEqual(node.rolesOfSession, [])
  })

  it('ends the streams of a token that it no longer has, and no others', async () => {
    const node = await GuardedNode.start()
    const [ofToken, ofCertificate] = [await node.attach({ ...ANN, tokenHash: 'ab' }), await node.attach(ANN)]
    await node.setRules(allow('read'))
    assert.deepEqual([ofToken, ofCertificate], [['UNAUTHENTICATED'], []])
  })

  it('ends many streams in several turns, and processes none of their requests meanwhile', async (t) => {
    const node = await GuardedNode.start()
    const { mock } = t.mock.method(AttachedStream.prototype, 'refuse')
    const last = await node.attachMany(1_000, { ...ANN, tokenHash: 'ab' })
    node.submitRoles([[allow('acquire')]])
    while (mock.callCount() === 0) await node.turn()
    assert.ok(mock.callCount() < 1_000)
    assert.ok(last.isGone, 'its requests in progress get no reply')
    const submitted = t.mock.method(Proposals.prototype, 'submit')
    deliver(last, {
      hello: undefined,
      requests: [{ slot: 0, seq: 0, operation: KEEP_ALIVE }],
    })
    while (mock.callCount() < 1_000) await node.turn()
    assert.equal(submitted.mock.callCount(), 0)
  })
})
