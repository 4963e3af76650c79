import type { ClusterMember } from '../cluster/membership/directory.js'
import type { Topology } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../protocol/node-limits.js'
import { RefusalError } from '../protocol/refusal.js'
import { EMPTY_NODE } from './access/catch-up.js'
import { type ClientIdentity, revocationOf } from './access/client-identity.js'
import { NodeBuffer } from './admission/buffered-bytes.js'
import { LeaderOutlook } from './admission/leader-outlook.js'
import { OpenCalls } from './admission/open-calls.js'
import { RenewalPatience } from './admission/renewal-patience.js'
import { RequestRates } from './admission/request-rates.js'
import type { ServiceContext } from './service-context.js'
import { AttachedStream, type StreamParts } from './stream/attached-stream.js'
import type { ClientStream } from './stream/client-stream.js'
import { SessionStreams } from './stream/session-streams.js'
import { TopologyUpdates } from './stream/topology-updates.js'

/** After its ports have closed, a stopping node waits this long for the calls that are still in progress. */
const LAST_CALLS_MS = 2_000
const POLL_MS = 10

export interface OpenCall {
  readonly principal: ClientIdentity
  readonly needsLeader: boolean
  /** True if the call waits only for the log or the leader, so that a stopping node lets it complete. */
  readonly isBrief?: boolean
  /** True for a watch, which continues under a permission that was checked when it began. */
  readonly isWatch?: boolean
  /** If set, the watch checks its permission again after a policy change, instead of being refused. */
  readonly onPolicyChanged?: () => void
  refuse(refusal: RefusalError): void
}

/**
 * Tracks the streams and waiting calls of one node's clients. It sends them the cluster's topology, and
 * refuses them when the node can't serve them. It decides nothing about locks.
 */
export class ServedClients {
  readonly rates: RequestRates
  readonly patience: RenewalPatience
  refusedWatches = 0
  readonly #streamParts: StreamParts
  readonly #streams: OpenCalls<AttachedStream>
  readonly #calls: OpenCalls<OpenCall>
  readonly #leaderOutlook: LeaderOutlook
  readonly #topologyUpdates: TopologyUpdates
  #policyRevision = 0
  #phase: 'serving' | 'draining' | 'stopped' = 'serving'

  constructor(readonly context: ServiceContext) {
    const topology = (): Topology => this.#routes()
    this.#streams = new OpenCalls(context.replyQueue)
    this.#calls = new OpenCalls(context.replyQueue)
    this.#topologyUpdates = new TopologyUpdates(this.#streams, context.replyQueue)
    this.rates = new RequestRates(context)
    this.patience = new RenewalPatience(context.clock)
    const sessionStreams = new SessionStreams(context.replica.machine.hashSeed)
    context.attachments.onEachSessionEvent((event) => sessionStreams.onEvent(event))
    this.#streamParts = {
      service: context,
      topology,
      sessionStreams,
      rates: this.rates,
      outgoing: new NodeBuffer(),
      openingRefusal: () => this.#openingRefusal(),
      onOver: (stream) => this.#streams.delete(stream),
    }
    this.#leaderOutlook = new LeaderOutlook(context, (refusal) =>
      this.#calls.refuse(({ needsLeader }) => (needsLeader ? refusal : undefined)),
    )
  }

  get watches(): number {
    return [...this.#calls].filter(({ isWatch }) => isWatch).length
  }

  /** The number of streams being served, excluding those that only wait for their refusal to be sent. */
  get servedStreams(): number {
    return [...this.#streams].filter(({ isGone }) => !isGone).length
  }

  /**
   * False if this node has no leader, or has applied no entry of the current term. It may then have missed
   * changes of the access policy.
   */
  get isUpToDate(): boolean {
    const { status, hasAppliedTerm } = this.context.replica
    return status.leader !== 0 && hasAppliedTerm
  }

  /**
   * Registers a waiting call, which may be refused from then on. Returns a function that unregisters
   * it. @throws RefusalError
   */
  enter(call: OpenCall): () => void {
    const refusal =
      this.refusalOf(call) ??
      leavingRefusal(this.context) ??
      revocationOf(call.principal, this.context) ??
      (call.needsLeader ? this.#leaderOutlook.refusal : undefined)
    if (refusal !== undefined) throw refusal
    this.#calls.add(call)
    return () => this.#calls.delete(call)
  }

  /**
   * Returns the stream that receives the frames of a new Attach call. It may call `client.end` synchronously.
   */
  attach(client: ClientStream): AttachedStream {
    const stream = new AttachedStream(this.#streamParts, client)
    this.#streams.add(stream)
    const refusal = this.refusalOf({}) ?? leavingRefusal(this.context)
    if (refusal !== undefined) stream.refuse(refusal)
    else if (this.#streams.size > this.context.streamsMax) {
      const message = `this node serves ${this.context.streamsMax} streams already; try another node`
      stream.refuse(new RefusalError('BUSY', message))
    }
    return stream
  }

  topology(): Topology {
    return this.#topologyOf(this.context.directory.members())
  }

  /**
   * Returns the topology by which clients choose a node. It lists only voters, because a learner's address
   * may belong to anything, even another cluster that was started there by mistake.
   */
  #routes(): Topology {
    return this.#topologyOf(this.context.directory.members().filter(({ isVoter }) => isVoter))
  }

  #topologyOf(members: readonly ClusterMember[]): Topology {
    const { nodeId, replica, connected, foundingId } = this.context
    const peers = connected()
    return {
      leaderId: replica.status.leader,
      foundingId: foundingId() || undefined,
      members: members.map(({ id, client, peer }) => ({
        id,
        clientAddress: client,
        peerAddress: peer,
        connected: id === nodeId || peers.has(id),
      })),
    }
  }

  /** Call this when the leader has changed, become ready, or been lost. */
  onStatus(): void {
    this.#leaderOutlook.onStatus()
    this.#topologyUpdates.send(this.#routes())
  }

  /**
   * Call this when the members, their addresses or the revocations have changed. A node that has been removed
   * refuses all its clients.
   */
  onMembers(): void {
    this.onStatus()
    const { clock, directory } = this.context
    if (directory.revoked.size > 0) {
      this.#calls.refuse(({ principal }) => revocationOf(principal, this.context))
      this.#refuseStreams(({ principal }) => revocationOf(principal, this.context))
    }
    // Deferred, so that the call that removed this node is answered first.
    clock.after(0, () => {
      if (!directory.isMember) this.#refuseAll(notMemberRefusal(this.context))
    })
  }

  /**
   * If the access policy has changed, the permission of each watch is checked again, and clients
   * whose token was revoked are refused.
   */
  onApplied(): void {
    const { machine } = this.context.replica
    if (machine.access.revision === this.#policyRevision) return
    this.#policyRevision = machine.access.revision
    const changed = new RefusalError('NO_LEADER', 'the access policy has changed; repeat the request')
    this.#calls.refuse(({ principal, isWatch = false, onPolicyChanged }) => {
      onPolicyChanged?.()
      return revocationOf(principal, this.context) ?? (isWatch && !onPolicyChanged ? changed : undefined)
    })
    this.#refuseStreams(({ principal }) => revocationOf(principal, this.context))
  }

  /**
   * Tells all clients to repeat their requests after a snapshot was installed, because this node may have
   * skipped the replies that they wait for.
   */
  onRestored(): void {
    this.#refuseAll(
      new RefusalError('NO_LEADER', 'this node has caught up by a snapshot; repeat the request'),
    )
  }

  /**
   * Resolves after `withinMs`, or earlier once all streams have closed. Clients close them when another node
   * leads.
   */
  untilDrained(withinMs: number): Promise<void> {
    return this.#untilEmpty(this.#streams, withinMs)
  }

  /**
   * Stops in an orderly way. Streams and long-waiting calls are sent to another node at once, and brief calls
   * are completed. New brief calls are accepted until the ports have closed, because one Redis or etcd
   * command takes several calls.
   */
  async drain(closePorts: () => Promise<void>): Promise<void> {
    const refusal = stoppingRefusal()
    this.#phase = 'draining'
    this.#refuseStreams(() => refusal)
    this.#calls.refuse(({ isBrief }) => (isBrief ? undefined : refusal))
    await closePorts()
    this.#phase = 'stopped'
    await this.#untilEmpty(this.#calls, LAST_CALLS_MS)
    this.stop()
  }

  stop(): void {
    this.#phase = 'stopped'
    this.#leaderOutlook.stop()
    this.#refuseAll(stoppingRefusal())
  }

  /** Returns why this node does not serve such a call now, or undefined if it does. */
  refusalOf({ isBrief }: Pick<OpenCall, 'isBrief'>): RefusalError | undefined {
    if (this.#phase === 'stopped' || (this.#phase === 'draining' && !isBrief)) return stoppingRefusal()
    return this.context.directory.isMember ? undefined : notMemberRefusal(this.context)
  }

  async #untilEmpty(open: { readonly size: number }, withinMs: number): Promise<void> {
    const { clock } = this.context
    for (const endMs = clock.nowMs() + withinMs; open.size > 0 && clock.nowMs() < endMs;)
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve))
  }

  #openingRefusal(): RefusalError | undefined {
    const max = Math.floor(this.context.streamsMax * NODE_LIMITS.openingStreamsShare)
    if (this.#streams.size <= max) return undefined
    return new RefusalError(
      'BUSY',
      `this node serves ${max} streams, and opens no further session; try another node`,
    )
  }

  #refuseAll(refusal: RefusalError): void {
    this.#refuseStreams(() => refusal)
    this.#calls.refuse(() => refusal)
  }

  /** The refused streams stop processing requests at once, although their refusals are sent later. */
  #refuseStreams(refusalOf: (stream: AttachedStream) => RefusalError | undefined): void {
    for (const stream of this.#streams.refuse(refusalOf)) stream.halt()
  }
}

function stoppingRefusal(): RefusalError {
  return new RefusalError('STOPPING', 'this node is stopping; repeat the request at another node')
}

/**
 * Returns a refusal while this node is being removed. The node may get no further entries, and so might never
 * learn that a request was granted.
 */
function leavingRefusal({ nodeId, replica }: ServiceContext): RefusalError | undefined {
  const { voters, learners } = replica.status.config
  if (voters.includes(nodeId) || learners.includes(nodeId)) return undefined
  const message = `node ${nodeId} is being removed from the cluster; repeat the request at another node`
  return new RefusalError('NO_LEADER', message)
}

function notMemberRefusal({ nodeId, isWaiting }: ServiceContext): RefusalError {
  if (isWaiting()) return EMPTY_NODE
  const message = `node ${nodeId} is not a member of the cluster, as far as it knows; repeat the request at another node`
  return new RefusalError('NO_LEADER', message)
}
