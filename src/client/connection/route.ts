import type { GetStatusResponse, Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Tried } from '../errors.js'
import type { KnownCluster, Problem } from '../ports.js'
import { identityOf, otherCluster } from './cluster-identity.js'

/** The members according to the status of a node. */
interface StatusMembers {
  readonly cluster: KnownCluster
  readonly addresses: readonly string[]
  /** The address that has answered, until it fails. */
  via: string | undefined
  /** After a failure, these addresses take turns with the others. */
  isTheirTurn: boolean
}

/**
 * Which node to try next: the leader while it is known and has not just failed, otherwise the one that was tried longest ago. The
 * addresses that the user gave stay in use next to those from the cluster: behind address translation they may be the only ones that
 * work. So if the cluster was last reached at an address that no member has, as that of a tunnel or a load balancer, every other
 * attempt goes to such an address.
 *
 * An address that was only learned counts for the cluster that taught it. Another one may answer there, as behind a tunnel.
 *
 * Without a session, the members come from the status of a node. They may be out of reach, so they are tried only after a failure.
 */
export class Route {
  readonly seeds: readonly string[]
  #topology: Topology = { leaderId: 0, members: [] }
  /** The cluster from which the topology came. */
  #cluster: KnownCluster | undefined
  /** When each address was last tried, as a count of all attempts. */
  readonly #triedAt = new Map<string, number>()
  #attempts = 0
  /** The leader has failed since it was named. */
  #leaderFailed = false
  readonly #tried = new Map<string, Tried>()
  /** The address from which the topology came; '' if it is not known. */
  #via = ''
  #isProxyNext = true
  /** It is newer than the topology. */
  #listed: StatusMembers | undefined

  constructor(seeds: readonly string[]) {
    this.seeds = seeds
  }

  /** A node of this cluster has sent its view of it, from the address `via`. A view without a founding erases none. */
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

  /** The node at `via` has sent its status. Without a leader, it may be behind. Only a session brings its route to another cluster. */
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
      isTheirTurn: !this.seeds.includes(via),
    }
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

  /** The cluster that must answer at this address. It is undefined for an address that the user gave, where any may. */
  expectedAt(address: string): KnownCluster | undefined {
    return this.seeds.includes(address) ? undefined : (this.#cluster ?? this.#listed?.cluster)
  }

  isOther(found: KnownCluster): boolean {
    return otherCluster(this.#cluster, found) !== undefined
  }

  /** Where clients reach the leader, if it is known. */
  get leaderAddress(): string | undefined {
    const { leaderId, members } = this.#topology
    return members.find(({ id }) => id === leaderId)?.clientAddress || undefined
  }

  /** The address to try next; not `except`, if there is any other, unless it may lead to another node this time. */
  next(except?: string): string {
    const listed = this.#listed
    if (listed === undefined) return this.#nextKnown(except)
    if (listed.via === except) listed.via = undefined
    if (except === undefined && listed.via !== undefined) return listed.via
    const further = listed.addresses.filter((address) => !this.seeds.includes(address))
    const isTheirTurn = further.length > 0 && listed.isTheirTurn
    listed.isTheirTurn = !isTheirTurn
    return isTheirTurn ? this.#leastRecent(further) : this.#nextKnown(except)
  }

  #nextKnown(except: string | undefined): string {
    const leader = this.leaderAddress
    const members = this.#topology.members
      .map(({ clientAddress }) => clientAddress)
      .filter((address) => address !== '')
    const proxies = this.seeds.filter((address) => !members.includes(address))
    if (members.length > 0 && proxies.includes(this.#via)) {
      const isProxyNext = this.#isProxyNext
      this.#isProxyNext = !isProxyNext
      // The leader comes last: either it is the node that has just failed, or the session could not move to it.
      return this.#leastRecent(
        isProxyNext ? proxies : members.sort((a, b) => Number(a === leader) - Number(b === leader)),
      )
    }
    if (leader !== undefined && leader !== except && !this.#leaderFailed) return leader
    const others = [...members, ...proxies].filter((address) => address !== except)
    return others.length === 0 ? (except ?? this.seeds[0]!) : this.#leastRecent(others)
  }

  /** An attempt at this address begins. */
  trying(address: string): void {
    this.#triedAt.set(address, ++this.#attempts)
  }

  onReached(address: string): void {
    if (address === this.leaderAddress) this.#leaderFailed = false
    this.#isProxyNext = true
    this.#tried.clear()
  }

  onFailed(address: string, problem: Problem): void {
    if (address === this.leaderAddress) this.#leaderFailed = true
    if (address === this.#listed?.via) this.#listed.via = undefined
    const attempts = (this.#tried.get(address)?.attempts ?? 0) + 1
    this.#tried.set(address, { address, attempts, problem: problem.message, code: problem.code })
  }

  /** The attached node works, so attempts that have failed at others explain no later error. */
  onRenewed(): void {
    if (this.#tried.size > 0) this.#tried.clear()
  }

  /** What failed since a node was last reached, or has renewed the session. */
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
