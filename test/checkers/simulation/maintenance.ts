import { membersOf, type NodeId } from '../../../raft/index.js'
import { LockkeeperError } from '../../../src/client/errors.js'
import { numberOf } from '../../../src/platform/member-id.js'
import { nodeSelector } from '../../../src/platform/tls/certificate-names.js'
import type { UnaryMethod } from '../../../src/protocol/methods.js'
import { addressOf, type ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import { peerAddressOf } from '../../../src/testing/simulated/simulated-transport.js'
import { type BareMajorityParts, demandBareMajority, isolate } from './bare-majority.js'
import type { Certificates } from './certificates.js'

export interface MaintenanceParts extends BareMajorityParts {
  readonly process: Process
  readonly network: ClientNetwork
  readonly certificates: Certificates
}

const ROUNDS = 4
const SIZES = [2, 3, 3, 4, 5, 5]
const ATTEMPTS_MAX = 8
const PAUSE_MS = 250
const REPLY_TIMEOUT_MS = 1_000
const REPAIRED_WITHIN_MS = 40_000

/**
 * An operator who uses the calls of the API while some nodes are away. It removes nodes, adds the same numbers again with their old
 * volumes, replaces keys, revokes and undoes. Each round ends when the absent nodes return, and a bare majority must make progress.
 */
export class Maintenance {
  readonly counts = { addedAgain: 0, revoked: 0, revocationsUndone: 0, bareMajorities: 0 }
  readonly #parts: MaintenanceParts
  readonly #everRevoked = new Set<string>()
  readonly #removed = new Set<NodeId>()
  /** How to bring back each node that is away. */
  readonly #away = new Map<NodeId, () => void>()

  constructor(parts: MaintenanceParts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { random, history } = this.#parts
    for (let round = 0; round < ROUNDS && history.breach === undefined; round++) {
      await this.#round()
      this.#heal()
      await this.demandBareMajority()
      if (random.chance(0.15)) await this.#loseDisk()
    }
  }

  async demandBareMajority(): Promise<void> {
    if (await demandBareMajority(this.#parts)) this.counts.bareMajorities++
  }

  async #round(): Promise<void> {
    const { random, cluster } = this.#parts
    await this.#resize(random.pick([3, 3, ...SIZES]))
    await this.#pause(random.between(0, 1_000))
    this.#sendAway(random.pick(this.#voters))
    const steps = [
      this.#revoke,
      this.#revoke,
      this.#undo,
      this.#sendAway,
      this.#remove,
      this.#interruptChange,
    ]
    for (const step of random.some(steps, 0.3)) await step.call(this, random.pick(cluster.ids))
    await this.#resize(random.pick([5, 5, ...SIZES]))
    if (random.chance(0.5)) await this.#pursue('transferLeadership', { id: random.pick(this.#voters) })
  }

  /** A node that has missed an undo still refuses the key, so the manual prescribes a new one. */
  #heal(): void {
    const { cluster, certificates } = this.#parts
    for (const id of this.#away.keys()) this.#bringBack(id)
    for (const id of cluster.ids) if (this.#everRevoked.has(certificates.of(id).key)) certificates.renew(id)
  }

  get #voters(): readonly NodeId[] {
    return this.#parts.cluster.checks.configurations[0]!.voters
  }

  async #resize(size: number): Promise<void> {
    const { random, cluster } = this.#parts
    for (let surplus = this.#voters.length - size; surplus > 0; surplus--)
      await this.#remove(random.pick(this.#voters))
    for (let missing = size - this.#voters.length; missing > 0; missing--) {
      const spare = cluster.ids.filter((id) => !this.#voters.includes(id) && !cluster.isGone(id))
      await this.#add(spare.length > 0 ? random.pick(spare) : cluster.build())
    }
  }

  async #remove(id: NodeId): Promise<void> {
    if (await this.#pursue('removeMember', { id })) this.#removed.add(id)
    if (this.#parts.random.chance(0.5)) this.#sendAway(id)
  }

  async #add(id: NodeId): Promise<void> {
    this.#bringBack(id)
    const { key } = this.#parts.certificates.of(id)
    if (this.#everRevoked.has(key)) await this.#setRevoked(key, false)
    const isAdded = await this.#pursue('addMember', {
      id,
      peerAddress: peerAddressOf(id),
      clientAddress: addressOf(id),
    })
    if (isAdded && (await this.#pursue('promoteMember', { id })) && this.#removed.delete(id))
      this.counts.addedAgain++
  }

  /** A member gets a new key before its old one is revoked. */
  async #revoke(id: NodeId): Promise<void> {
    const { random, cluster, certificates } = this.#parts
    const selector = random.pick([nodeSelector(numberOf(id)), certificates.of(id).key])
    if (cluster.checks.configurations.flatMap(membersOf).includes(id)) certificates.renew(id)
    await this.#setRevoked(selector, true)
  }

  #undo(id: NodeId): Promise<void> {
    return this.#setRevoked(
      this.#parts.random.pick([nodeSelector(numberOf(id)), ...this.#everRevoked]),
      false,
    )
  }

  async #setRevoked(selector: string, isRevoked: boolean): Promise<void> {
    if (isRevoked) this.#everRevoked.add(selector)
    if (await this.#pursue('revokeCertificates', { selector, note: '', undo: !isRevoked }))
      this.counts[isRevoked ? 'revoked' : 'revocationsUndone']++
  }

  /** The leader is cut off with a tail of entries and a removal in its log, which the others replace. */
  async #interruptChange(id: NodeId): Promise<void> {
    const { cluster, paths, random } = this.#parts
    const { leader } = cluster
    if (leader === undefined) return
    for (const absent of this.#away.keys()) this.#bringBack(absent)
    if (!this.#canSpare(leader.id)) return
    this.#away.set(leader.id, isolate(paths, cluster, [leader.id]))
    for (let entries = random.integer(0, 40); entries > 0; entries--) {
      leader.writeIfLeading(() => undefined)
      await this.#pause(1)
    }
    leader.membership.remove(id).catch(() => undefined)
  }

  /** The node rejoins by itself, also if its number was once removed. */
  async #loseDisk(): Promise<void> {
    const { cluster, random, world, history } = this.#parts
    // The calls that got no reply take effect first.
    await this.#pause(3 * REPLY_TIMEOUT_MS)
    const id = random.pick(this.#voters)
    if (!cluster.empty(id)) return
    cluster.start(id)
    const isBack = (): boolean => !cluster.ids.includes(id) && cluster.isRepaired
    await world.run(world.nowMs + REPAIRED_WITHIN_MS, isBack)
    if (!isBack()) history.broken('P10 availability: a node rejoins after maintenance', { id })
  }

  #canSpare(id: NodeId): boolean {
    const voters = this.#voters
    return voters.filter((each) => each !== id && !this.#away.has(each)).length > voters.length / 2
  }

  #sendAway(id: NodeId): void {
    const { cluster, paths, random } = this.#parts
    if (this.#away.has(id) || !this.#canSpare(id)) return
    const crashes = random.chance(0.7)
    if (crashes) cluster.crash(id)
    this.#away.set(id, crashes ? () => cluster.start(id) : isolate(paths, cluster, [id]))
  }

  #bringBack(id: NodeId): void {
    this.#away.get(id)?.()
    this.#away.delete(id)
  }

  /** Resolves with whether the call is known to have succeeded. */
  async #pursue(method: UnaryMethod, request: object): Promise<boolean> {
    const { cluster, history, process } = this.#parts
    for (let attempt = 0; attempt < ATTEMPTS_MAX && history.breach === undefined; attempt++) {
      const { leader } = cluster
      const outcome = leader && (await this.#call(leader.id, method, request))
      history.note(process.name, `${method} ${JSON.stringify(request)}: ${outcome ?? 'no reply'}`)
      if (outcome === 'done' || outcome === 'INVALID') return outcome === 'done'
      await this.#pause(PAUSE_MS)
    }
    return false
  }

  async #call(node: NodeId, method: UnaryMethod, request: object): Promise<string | undefined> {
    const { network, process, world, history } = this.#parts
    let outcome: string | undefined
    network.call(process, addressOf(node), method, request, REPLY_TIMEOUT_MS).then(
      () => {
        outcome = 'done'
      },
      (error: unknown) => {
        if (error instanceof LockkeeperError) outcome = error.code
        else history.broken('operator: unexpected error', { method, error })
      },
    )
    await world.run(world.nowMs + 2 * REPLY_TIMEOUT_MS, () => outcome !== undefined)
    return outcome
  }

  #pause(ms: number): Promise<void> {
    const { world, history } = this.#parts
    return world.run(world.nowMs + ms, () => history.breach !== undefined)
  }
}
