import type { GetStatusResponse, Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Tried } from '../errors.js'
import type { KnownCluster, Problem } from '../ports.js'
import { identityOf, otherCluster } from './cluster-identity.js'

interface StatusMembers {
  readonly cluster: KnownCluster
  readonly addresses: readonly string[]
  /** The address that returned this status. It is preferred until it fails. */
  via: string | undefined
  /** True if `addresses` get the first turn, before the other known addresses. */
  readonly comeFirst: boolean
}

/**
 * Where one caller stands in the alternation between kinds of addresses. Two callers that shared it and
 * retried in step would each get only one kind.
 */
export class RouteTurns {
  isProxyNext = true
  /** True if a member from a status is next; undefined before the first turn. */
  isListedNext: boolean | undefined
}

/**
 * Chooses the node to try next: the leader, unless it is unknown or has just failed, and otherwise the node
 * that was tried longest ago.
 *
 * The user's addresses (the seeds) stay in use, because behind NAT they may be the only ones that work. If
 * the cluster was last reached through a tunnel or load balancer, every other attempt goes there.
 *
 * An address learned from a cluster is valid only for that cluster. Members learned from a node's status may
 * be unreachable, so they are tried only after a failure.
 */
export class Route {
  readonly seeds: readonly string[]
  #topology: Topology = { leaderId: 0, members: [] }
  #cluster: KnownCluster | undefined
  /** The sequence number of the last attempt at each address. */
  readonly #triedAt = new Map<string, number>()
  #attempts = 0
  /** True if the last attempt to use the current leader failed. */
  #leaderFailed = false
  readonly #tried = new Map<string, Tried>()
  /** The address from which the topology came; '' if it is not known. */
  #via = ''
  readonly #turns = new RouteTurns()
  /** The members in the latest status, if that is newer than the topology. */
  #listed: StatusMembers | undefined

  constructor(seeds: readonly string[]) {
    this.seeds = seeds
  }

  /**
   * Records the topology that the node at `via` has sent. A topology without a founding id keeps the known
   * one.
   */
  learn(topology: Topology, via = '', clusterId = this.#cluster?.clusterId): void {
    const known = this.#cluster?.clusterId === clusterId ? this.#cluster : undefined
    const foundingId = topology.foundingId ?? known?.foundingId
    if (clusterId !== undefined && (known === undefined || foundingId !== known.foundingId))
      this.#cluster = { clusterId, foundingId }
    this.#via = via
    if (topology.leaderId !== this.#topology.leaderId) this.#leaderFailed = false
    this.#topology = topology
    this.#listed = undefined
  }

  /**
   * Records the members in a node's status. Ignores a status from another cluster, and a leaderless one if an
   * earlier status is recorded.
   */
  learnStatus(status: Pick<GetStatusResponse, 'clusterId' | 'topology'>, via: string): void {
    const { leaderId = 0, members = [] } = status.topology ?? {}
    const cluster = identityOf(status)
    if (members.length === 0 || (leaderId === 0 && this.#listed !== undefined) || this.isOther(cluster))
      return
    const addresses = members.map(({ clientAddress }) => clientAddress).filter((address) => address !== '')
    this.#listed = {
      cluster,
      addresses,
      via: leaderId === 0 ? undefined : via,
      comeFirst: !this.seeds.includes(via),
    }
    this.#turns.isListedNext = undefined
  }

  /** The addresses that the user gave, and then those of the other members in the newest status. */
  get addresses(): string[] {
    return [...new Set([...this.seeds, ...(this.#listed?.addresses ?? [])])]
  }

  get topology(): Topology {
    return this.#topology
  }

  get cluster(): KnownCluster | undefined {
    return this.#cluster
  }

  /**
   * Returns the cluster that must answer at this address. Returns undefined for the user's own addresses,
   * where any cluster is accepted.
   */
  expectedAt(address: string): KnownCluster | undefined {
    return this.seeds.includes(address) ? undefined : (this.#cluster ?? this.#listed?.cluster)
  }

  isOther(found: KnownCluster): boolean {
    return otherCluster(this.#cluster, found) !== undefined
  }

  get leaderAddress(): string | undefined {
    const { leaderId, members } = this.#topology
    return members.find(({ id }) => id === leaderId)?.clientAddress || undefined
  }

  /**
   * Returns the address to try next. Avoids `except`, unless it is the only address or may be a load
   * balancer.
   *
   * @param turns the caller's own, if it may retry at the same time as others
   */
  next(except?: string, turns = this.#turns): string {
    const listed = this.#listed
    if (listed === undefined) return this.#nextKnown(except, turns)
    if (listed.via === except) listed.via = undefined
    if (except === undefined && listed.via !== undefined) return listed.via
    const further = listed.addresses.filter((address) => !this.seeds.includes(address))
    const isTheirTurn = further.length > 0 && (turns.isListedNext ?? listed.comeFirst)
    turns.isListedNext = !isTheirTurn
    return isTheirTurn ? this.#leastRecent(further) : this.#nextKnown(except, turns)
  }

  #nextKnown(except: string | undefined, turns: RouteTurns): string {
    const leader = this.leaderAddress
    const members = this.#topology.members
      .map(({ clientAddress }) => clientAddress)
      .filter((address) => address !== '')
    const proxies = this.seeds.filter((address) => !members.includes(address))
    if (members.length > 0 && proxies.includes(this.#via)) {
      const { isProxyNext } = turns
      turns.isProxyNext = !isProxyNext
      // The leader comes last, because it has just failed, or the session could not move to it.
      return this.#leastRecent(
        isProxyNext ? proxies : members.sort((a, b) => Number(a === leader) - Number(b === leader)),
      )
    }
    if (leader !== undefined && leader !== except && !this.#leaderFailed) return leader
    const others = [...members, ...proxies].filter((address) => address !== except)
    return others.length === 0 ? (except ?? this.seeds[0]!) : this.#leastRecent(others)
  }

  trying(address: string): void {
    this.#triedAt.set(address, ++this.#attempts)
  }

  onReached(address: string): void {
    if (address === this.leaderAddress) this.#leaderFailed = false
    this.#turns.isProxyNext = true
    this.#tried.clear()
  }

  onFailed(address: string, problem: Problem): void {
    if (address === this.leaderAddress) this.#leaderFailed = true
    if (address === this.#listed?.via) this.#listed.via = undefined
    const attempts = (this.#tried.get(address)?.attempts ?? 0) + 1
    this.#tried.set(address, { address, attempts, problem: problem.message, code: problem.code })
  }

  /** Forgets earlier failures, which no longer explain anything once a renewal has succeeded. */
  onRenewed(): void {
    if (this.#tried.size > 0) this.#tried.clear()
  }

  /** Returns the failures since the last successful attach or renewal. */
  tried(): Tried[] {
    return [...this.#tried.values()]
  }

  #leastRecent(addresses: readonly string[]): string {
    return addresses.reduce((best, address) =>
      this.#lastTried(address) < this.#lastTried(best) ? address : best,
    )
  }

  #lastTried(address: string): number {
    return this.#triedAt.get(address) ?? 0
  }
}
