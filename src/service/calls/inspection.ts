import { workOfNames } from '../../machine/backlog/budget.js'
import {
  type ClaimListKind,
  type ClaimView,
  emptyView,
  type NameView,
  type ViewPage,
} from '../../machine/inspection/views.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import {
  ClaimRole,
  type GetNameRequest,
  type GetStatusRequest,
  type GetStatusResponse,
  HiddenNames,
  type ListClaimsRequest,
  ListClaimsResponse,
  type ListNamesRequest,
  ListNamesResponse,
  type ListSessionsRequest,
  ListSessionsResponse,
  LockkeeperService,
  type NameState,
  NodeRole,
  ResourceKind,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { scheduleState } from '../messages/schedule-state.js'
import { claimState, nameState, sessionState } from '../messages/state-messages.js'
import { waitReason } from '../messages/wait-reason.js'
import { encodedInStep } from '../requests/call-step.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import { encodedPage, pageSizeOf } from './pages.js'

const CLOCK_DIFFERENCE_MS_MAX = 10_000
/**
 * This many permit numbers count as one item of a page, because they take as long to convert to JSON as one
 * name.
 */
const PERMITS_PER_ITEM = 32
/**
 * A claim counts as at least this many items of a page. It has many fields to encode, and slow pages make a
 * follower fall behind.
 */
const CLAIM_ITEMS_MIN = 3
const CLAIM_LISTS: ReadonlyMap<ClaimRole, ClaimListKind> = new Map([
  [ClaimRole.HOLDER, 'holders'],
  [ClaimRole.WAITER, 'waiters'],
  [ClaimRole.MEMBER, 'members'],
])
const ROLES = { follower: NodeRole.FOLLOWER, candidate: NodeRole.CANDIDATE, leader: NodeRole.LEADER } as const
const HIDDEN = { none: HiddenNames.UNSPECIFIED, some: HiddenNames.SOME, all: HiddenNames.ALL } as const
const RESOURCES = { disk: ResourceKind.DISK, memory: ResourceKind.MEMORY } as const

export type PortsStatus = Pick<
  GetStatusResponse,
  'clientPort' | 'peerPort' | 'descriptorsMax' | 'certificateExpiresMs'
>

/**
 * The handlers of the calls that inspect the cluster. Reads of the state are linearizable, and the status is
 * this node's own view.
 */
export class Inspection {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #portsStatus: () => PortsStatus

  constructor(servedClients: ServedClients, reads: StateReads, portsStatus: () => PortsStatus) {
    this.#servedClients = servedClients
    this.#reads = reads
    this.#portsStatus = portsStatus
  }

  readonly getName = ({ name, sessionId }: GetNameRequest, caller: Caller): Promise<Buffer> =>
    this.#reads.read(caller, () => {
      const { replica } = this.#servedClients.context
      const { machine } = replica
      const state = this.#nameState(machine.name(name) ?? emptyView(name), caller, sessionId)
      const record = machine.schedules.get(name)
      const schedule = record && scheduleState(record, machine, replica.clusterNow())
      return LockkeeperService.getName.responseSerialize({ name: state, schedule })
    })

  /**
   * Skips pages that have no readable name, because a client needs the last name of a page to ask for the
   * next.
   */
  readonly listNames = async (request: ListNamesRequest, caller: Caller): Promise<Buffer> => {
    const query = { prefix: request.prefix, limit: pageSizeOf(request), principal: caller.principal }
    let after: string | undefined = request.after
    const pageIn = (machine: ReadonlyMachine): ViewPage<NameView> => {
      const page = machine.names({ ...query, after: after! })
      after = page.skippedTo
      return page
    }
    for (;;) {
      const response = await this.#pageOfNames(caller, request.prefix, pageIn)
      if (after === undefined) return response
    }
  }

  readonly listClaims = async (request: ListClaimsRequest, caller: Caller): Promise<Buffer> => {
    const { name, after } = request
    const list = CLAIM_LISTS.get(request.role)
    if (list === undefined)
      throw new RefusalError(
        'INVALID',
        'role must be CLAIM_ROLE_HOLDER, CLAIM_ROLE_WAITER or CLAIM_ROLE_MEMBER',
      )
    const pageIn = (machine: ReadonlyMachine): ViewPage<ClaimView> => {
      const page = machine.listClaims(name, list, after, pageSizeOf(request))
      if (page !== undefined) return page
      const message = `claim ${after} is no longer one of the ${list} of '${name}'; start again at the first page`
      throw new RefusalError('NOT_HELD', message)
    }
    return await this.#page(
      caller,
      pageIn,
      (views, hasMore) => {
        const now = this.#servedClients.context.replica.clusterNow()
        const isShown = this.#namesShownTo(caller)
        const claims = views.map((view) => claimState(view, now, isShown))
        return ListClaimsResponse.encode({ claims, hasMore })
      },
      (claim) => itemsOf(claim) - 1,
    )
  }

  readonly listSessions = (request: ListSessionsRequest, caller: Caller): Promise<Buffer> =>
    this.#page(
      caller,
      (machine) => {
        const page = machine.listSessions(request.after, pageSizeOf(request))
        if (page !== undefined) return page
        const message = 'many sessions have just expired, and are being removed; try again in a moment'
        throw new RefusalError('BUSY', message)
      },
      (views, hasMore) => {
        const { replica } = this.#servedClients.context
        const isAdmin = replica.machine.access.rules.authorize(caller.principal, 'admin', '').isAllowed
        return ListSessionsResponse.encode({
          sessions: views.map((view) => sessionState(view, replica.clusterNow(), isAdmin)),
          hasMore,
        })
      },
    )

  readonly getStatus = async (_: GetStatusRequest, caller: Caller): Promise<Buffer> => {
    const { readQueue } = this.#servedClients.context
    return await encodedInStep(readQueue, caller, LockkeeperService.getStatus, () => this.#statusFor(caller))
  }

  #statusFor({ permission }: Caller): GetStatusResponse {
    permission.check()
    const { clusterId, nodeId, replica, reserves, version, fencedOff } = this.#servedClients.context
    const { role, term, commitIndex, config } = replica.status
    const { count, usedBytes, quotaBytes } = replica.machine.resultQuota
    return {
      clusterId,
      nodeId,
      version,
      role: config.learners.includes(nodeId) ? NodeRole.LEARNER : ROLES[role],
      term,
      topology: this.#servedClients.topology(),
      commitIndex,
      appliedIndex: replica.appliedIndex,
      sessionCount: replica.machine.sessions.openCount,
      nameCount: replica.machine.claims.queues.size,
      results: { count, usedBytes, quotaBytes },
      featureLevel: replica.machine.level,
      leaderPriority: this.#servedClients.context.leaderPriority,
      slowWriteMs: replica.slowWriteMs,
      clockAheadMs: this.#clockAheadMs(),
      zoneData: process.versions.tz,
      fenceReason: fencedOff(),
      shortage: reserves.shortage ?? '',
      reserves: reserves.readings.map(({ resource, freeBytes, reserveBytes }) => ({
        resource: RESOURCES[resource],
        freeBytes,
        reserveBytes,
      })),
      ...this.#portsStatus(),
    }
  }

  /**
   * Returns how far this node's wall clock is ahead of the cluster's, if the difference is large. Only a node
   * that is up to date with a leader can tell.
   */
  #clockAheadMs(): number | undefined {
    const { replica, wallMs } = this.#servedClients.context
    const { leader, term, commitIndex } = replica.status
    const { clock } = replica.machine.schedules
    if (leader === 0 || !clock.isSetIn(term) || replica.appliedIndex < commitIndex) return undefined
    const aheadMs = Math.round(wallMs() - clock.momentAt(replica.clusterNow()).wallMs)
    return Math.abs(aheadMs) > CLOCK_DIFFERENCE_MS_MAX ? aheadMs : undefined
  }

  #page<View>(
    caller: Caller,
    pageIn: (machine: ReadonlyMachine) => ViewPage<View>,
    encode: (shown: readonly View[], more: boolean) => { finish(): Uint8Array },
    itemsIn: (view: View) => number = () => 0,
  ): Promise<Buffer> {
    const { replica } = this.#servedClients.context
    return this.#reads.read(caller, () =>
      encodedPage(pageIn(replica.machine), (shown, more) => encode(shown, more).finish(), itemsIn),
    )
  }

  #pageOfNames(
    caller: Caller,
    prefix: string,
    pageIn: (machine: ReadonlyMachine) => ViewPage<NameView>,
  ): Promise<Buffer> {
    return this.#page(
      caller,
      pageIn,
      (views, hasMore) => {
        const { rules } = this.#servedClients.context.replica.machine.access
        // `encodedPage` ends each page with a part that has no names. Only that part sets `hidden`.
        const hidden = HIDDEN[views.length === 0 ? rules.hiddenFrom(caller.principal, prefix) : 'none']
        return ListNamesResponse.encode({
          names: views.map((view) => this.#nameState(view, caller)),
          hasMore,
          hidden,
        })
      },
      itemsInName,
    )
  }

  #nameState(view: NameView, caller: Caller, sessionId?: number): NameState {
    const { replica, attachments } = this.#servedClients.context
    const isShown = this.#namesShownTo(caller)
    const { machine } = replica
    const now = replica.clusterNow()
    const state = nameState(view, machine, attachments.usage, now, isShown)
    const wait = machine.reasons.waitIn(view.name, sessionId)
    state.waitReason = wait && waitReason(wait, machine, now, isShown)
    return state
  }

  #namesShownTo({ principal }: Caller): (name: string) => boolean {
    const { rules } = this.#servedClients.context.replica.machine.access
    return (name) => rules.authorize(principal, 'read', name).isAllowed
  }
}

function itemsInName({
  holders,
  waiters,
  members,
  cooldownUntil,
  suspension,
  storedResult,
}: NameView): number {
  const attributes = [cooldownUntil, suspension, storedResult].filter((each) => each !== undefined).length
  return [holders, waiters, members].flat().reduce((sum, claim) => sum + itemsOf(claim), attributes)
}

function itemsOf({ names, permitNumbers }: ClaimView): number {
  return Math.max(CLAIM_ITEMS_MIN, workOfNames(names) + (permitNumbers?.length ?? 0) / PERMITS_PER_ITEM)
}
