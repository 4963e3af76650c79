import {
  type AccessPolicy,
  type CheckAccessRequest,
  type CheckAccessResponse,
  ClaimRole,
  type GetAccessPolicyResponse,
  HiddenNames,
  type ScheduleState,
  type SessionState,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../connection/route.js'
import { KeeperClosedError, RefusedError } from '../errors.js'
import type { ReaderPorts, ReadMethod, Reads } from '../ports.js'
import { CALL_TIMEOUT_MS, callAnyNode } from './any-node.js'
import { type ClaimInfo, type NameInfo, type NodeInfo, toClaimInfo, toNameInfo, toNodeInfo } from './info.js'
import { MemberRefresh } from './member-refresh.js'

export type ClaimList = 'holders' | 'waiters' | 'members'

const ROLES = {
  holders: ClaimRole.HOLDER,
  waiters: ClaimRole.WAITER,
  members: ClaimRole.MEMBER,
} as const

/** Reads the cluster's state, from the session's node or else from any node that replies. */
export class Reader {
  readonly #ports: ReaderPorts
  readonly #route: Route
  readonly #timeoutMs: number
  readonly #preferred: () => string | undefined
  readonly #members: MemberRefresh
  #closed = false

  constructor(ports: ReaderPorts, route: Route, timeoutMs: number, preferred: () => string | undefined) {
    this.#ports = ports
    this.#route = route
    this.#timeoutMs = timeoutMs
    this.#preferred = preferred
    this.#members = new MemberRefresh(ports, route, preferred)
  }

  close(): void {
    this.#closed = true
  }

  /** With `sessionId`, the result's `waitReason` refers to that session's claim. */
  async get(name: string, sessionId?: number): Promise<NameInfo> {
    const { name: state } = await this.#call('getName', { name, sessionId })
    return toNameInfo(state!)
  }

  /** @param pageSize names per call; 0 leaves it to the server */
  async *list(prefix: string, pageSize: number): AsyncGenerator<NameInfo, void, undefined> {
    let after = ''
    for (let hasMore = true; hasMore;) {
      const page = await this.#call('listNames', { prefix, after, pageSize })
      for (const state of page.names) yield toNameInfo(state)
      hasMore = page.hasMore && page.names.length > 0
      after = page.names.at(-1)?.name ?? after
    }
  }

  /**
   * Resolves with whether `list` hides none, some or all of the names with this prefix for lack of
   * permission.
   */
  async hiddenNames(prefix: string): Promise<'none' | 'some' | 'all'> {
    const { hidden } = await this.#call('listNames', { prefix, after: '', pageSize: 1 })
    if (hidden === HiddenNames.UNSPECIFIED) return 'none'
    return hidden === HiddenNames.ALL ? 'all' : 'some'
  }

  async *claims(name: string, list: ClaimList): AsyncGenerator<ClaimInfo, void, undefined> {
    const passed: number[] = []
    for (let hasMore = true; hasMore;) {
      const request = { name, role: ROLES[list], after: passed.at(-1) ?? 0, pageSize: 0 }
      try {
        const page = await this.#call('listClaims', request)
        hasMore = page.hasMore && page.claims.length > 0
        for (const { id } of page.claims) passed.push(id)
        for (const claim of page.claims) yield toClaimInfo(claim)
      } catch (error) {
        // The claim that served as the cursor has left. Continue from the one before it.
        if (!(error instanceof RefusedError) || error.code !== 'NOT_HELD') throw error
        passed.pop()
      }
    }
  }

  async *sessions(): AsyncGenerator<SessionState, void, undefined> {
    let after = 0
    for (let hasMore = true; hasMore;) {
      const page = await this.#call('listSessions', { after, pageSize: 0 })
      yield* page.sessions
      hasMore = page.hasMore && page.sessions.length > 0
      after = page.sessions.at(-1)?.id ?? after
    }
  }

  async schedule(name: string): Promise<ScheduleState | undefined> {
    return (await this.#call('getName', { name })).schedule
  }

  async *schedules(): AsyncGenerator<ScheduleState, void, undefined> {
    let after = ''
    for (let hasMore = true; hasMore;) {
      const page = await this.#call('listSchedules', { prefix: '', after, pageSize: 0 })
      yield* page.schedules
      hasMore = page.hasMore && page.schedules.length > 0
      after = page.schedules.at(-1)?.name ?? after
    }
  }

  /** @param address if given, only this node is called, without retries */
  async status(address: string | undefined): Promise<NodeInfo> {
    if (address === undefined) return toNodeInfo(await this.#call('getStatus', {}))
    const timeoutMs = Math.min(CALL_TIMEOUT_MS, this.#timeoutMs)
    return toNodeInfo(await this.#ports.connector.call(address, 'getStatus', {}, timeoutMs))
  }

  /**
   * Replaces the access policy with the result of `change`, and retries if another change comes first.
   * Rejects with what `change` throws.
   */
  async changePolicy(change: (policy: AccessPolicy) => AccessPolicy): Promise<void> {
    for (;;) {
      const { policy, revision } = await this.policy()
      try {
        await this.#call('setAccessPolicy', { policy: change(policy!), ifRevision: revision })
        return
      } catch (error) {
        if (!(error instanceof RefusedError) || error.code !== 'CONFLICT') throw error
      }
    }
  }

  async policy(): Promise<GetAccessPolicyResponse> {
    return await this.#call('getAccessPolicy', {})
  }

  /** Makes a session expire now. Resolves with false if it is not open. */
  async endSession(id: number): Promise<boolean> {
    const { wasOpen } = await this.#call('endSession', { id })
    return wasOpen
  }

  async setResultQuota(quotaBytes: number): Promise<void> {
    await this.#call('setResultQuota', { quotaBytes })
  }

  async access(request: CheckAccessRequest): Promise<CheckAccessResponse> {
    return await this.#call('checkAccess', request)
  }

  async #call<M extends ReadMethod>(method: M, request: Reads[M]['request']): Promise<Reads[M]['response']> {
    const { clock, random, connector } = this.#ports
    const search = { clock, random, route: this.#route, first: this.#preferred(), timeoutMs: this.#timeoutMs }
    return await callAnyNode(search, async (address, withinMs) => {
      if (this.#closed) throw new KeeperClosedError()
      const response = await connector.call(
        address,
        method,
        request,
        withinMs,
        this.#route.expectedAt(address),
      )
      if (!this.#closed) this.#members.onAnswered(address)
      return response
    })
  }
}
