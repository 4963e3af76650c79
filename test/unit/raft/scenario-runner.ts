import type { Configuration, Entry, Input, Message, NodeId, Output, Status } from '../../../raft/index.js'
import { type InFlight, RaftCluster, SHORT_TIMEOUTS, type Snapshot } from './cluster.js'

/**
 * Runs the commands of a scenario and returns what happened. Nothing is random: election timeouts are 10, 12, 14, 16
 * and 18 ticks for the nodes 1 to 5, heartbeats are sent every 2 ticks, and messages arrive in the order in which they
 * were sent.
 */
export class ScenarioRunner {
  #cluster: RaftCluster
  readonly #known = new Map<NodeId, Status>()
  readonly #stalled = new Set<NodeId>()
  readonly #cut = new Set<string>()
  #lines: string[] = []

  constructor(cluster = new RaftCluster([], fixedRandom)) {
    this.#cluster = cluster
  }

  get cluster(): RaftCluster {
    return this.#cluster
  }

  perform(command: string): string[] {
    this.#lines = []
    const [verb = '', ...words] = command.split(/\s+/)
    const action = this.#actions[verb]
    if (action === undefined) throw new Error(`no such command: ${command}`)
    action(words)
    return this.#lines
  }

  readonly #actions: Readonly<Record<string, (words: string[]) => void>> = {
    nodes: (ids) => this.#createCluster(ids, SHORT_TIMEOUTS),
    /**
     * The nodes before the word `and` form the cluster. Those after it run with empty disks and don't know the members.
     */
    nodes_and_joiners: (ids) => this.#createCluster(ids, SHORT_TIMEOUTS, ids.slice(0, ids.indexOf('and'))),
    /** As `nodes`, but each append has only one entry. */
    nodes_with_narrow_appends: (ids) => this.#createCluster(ids, { ...SHORT_TIMEOUTS, appendBytesMax: 1 }),
    /** The nodes, the first voters and the election timeout of a story that `npm run explore` has found. */
    nodes_of_a_search: ([ids, voters, electionTicks]) => {
      this.#cluster = clusterOfSearch(idsOf(ids), idsOf(voters), Number(electionTicks))
      for (const { id, node } of this.#cluster.running) this.#known.set(id, node!.status())
    },
    /** Ticks this node until it steps down or asks for pre-votes, for at most two election timeouts. */
    time_out: ([id]) => this.#timeOut(Number(id)),
    /** Ticks this node until it leads; messages are delivered, but not printed. */
    elect: ([id]) => {
      for (let tick = 0; tick < 10; tick++) {
        this.#step(Number(id), { kind: 'tick' })
        this.#deliverAll(() => true, false)
      }
    },
    /** Ticks all nodes this many times; messages are delivered, but not printed. */
    pass: ([ticks]) => {
      for (let tick = 0; tick < Number(ticks); tick++) {
        for (const { id } of this.#cluster.running) this.#step(id, { kind: 'tick' })
        this.#deliverAll(() => true, false)
      }
    },
    /** Ticks these nodes only, and delivers nothing. */
    tick: ([ids, count]) => {
      for (let tick = 0; tick < Number(count ?? 1); tick++) {
        for (const id of idsOf(ids)) this.#step(id, { kind: 'tick' })
      }
    },
    propose: ([id, ...payloads]) => this.#step(Number(id), ...payloads.map(proposal)),
    read: ([id, read]) => this.#step(Number(id), { kind: 'read_index', id: Number(read) }),
    disconnect: ([id, peer]) => this.#step(Number(id), { kind: 'disconnected', peer: Number(peer) }),
    /** Delivers and prints all messages on these links, and those that they cause on them. */
    deliver: (links) => this.#deliverAll((message) => links.includes(linkOf(message)), true),
    /** Delivers and prints one message on each of these links, in turn. */
    next: (links) => {
      for (const link of links) this.#deliverNext((message) => linkOf(message) === link, true)
    },
    /** Delivers and prints a copy of the message at this place in the network. */
    receive: ([place]) => this.#deliver(this.#cluster.network[Number(place)]!, true),
    /** Delivers and prints all messages. */
    run: () => this.#deliverAll(() => true, true),
    /** Delivers all messages without printing them. */
    run_quietly: () => this.#deliverAll(() => true, false),
    /** Loses the messages on these links, or all messages. */
    drop: (links) => this.#keep((message) => links.length > 0 && !links.includes(linkOf(message))),
    duplicate: () => {
      this.#cluster.network = this.#cluster.network.flatMap((message) => [message, message])
    },
    reverse: () => {
      this.#cluster.network.reverse()
    },
    isolate: ([id]) => {
      for (const peer of this.#cluster.ids) if (peer !== Number(id)) this.#cutBetween(Number(id), peer)
    },
    cut: ([a, b]) => this.#cutBetween(Number(a), Number(b)),
    heal: () => this.#cut.clear(),
    /** The disk of this node completes no writes until `unstall`. */
    stall: ([id]) => {
      this.#stalled.add(Number(id))
    },
    /** A stalled disk completes its oldest write. */
    write: ([id]) => this.#writeOldest(Number(id)),
    unstall: ([id]) => {
      this.#stalled.delete(Number(id))
      this.#write(Number(id))
    },
    /** The leader, the new voters, and the new learners if any. */
    reconfigure: ([id, voters, learners]) => {
      const target = { voters: idsOf(voters), learners: learners === undefined ? [] : idsOf(learners) }
      this.#step(Number(id), { kind: 'reconfigure', target, payload: new TextEncoder().encode('change') })
    },
    transfer: ([id, to]) => this.#step(Number(id), { kind: 'transfer', to: Number(to) }),
    /** Writes a checkpoint and removes all entries that it covers from the log. */
    compact: ([id]) => {
      this.#cluster.checkpoint(Number(id))
      this.#cluster.compact(Number(id), this.#cluster.member(Number(id)).committed.length)
    },
    snapshots_arrive: () => this.#endSnapshots(true),
    snapshots_get_lost: () => this.#endSnapshots(false),
    /** A copy of the snapshot at this place arrives, and its sender does not learn of that. */
    install: ([place]) => this.#install(this.#cluster.snapshots[Number(place)]!),
    end_snapshot: ([id, peer]) => this.#step(Number(id), { kind: 'snapshot_ended', peer: Number(peer) }),
    restart: (id) => {
      this.#actions.crash!(id)
      this.#actions.start!(id)
    },
    crash: ([id]) => this.#cluster.crash(Number(id)),
    start: ([id]) => {
      this.#cluster.start(Number(id))
      this.#known.set(Number(id), this.#cluster.member(Number(id)).node!.status())
    },
    logs: () => this.#logs(),
  }

  #createCluster(words: readonly string[], settings: typeof SHORT_TIMEOUTS, voters = words): void {
    const ids = words.filter((word) => word !== 'and').map(Number)
    this.#cluster = new RaftCluster(ids, fixedRandom, settings, voters.map(Number))
    for (const id of this.#cluster.ids) this.#known.set(id, this.#cluster.member(id).node!.status())
  }

  #step(id: NodeId, ...inputs: Input[]): void {
    this.#print(this.#cluster.step(id, inputs))
    this.#write(id)
  }

  #write(id: NodeId): void {
    const member = this.#cluster.member(id)
    while (!this.#stalled.has(id) && member.pending.length > 0) this.#writeOldest(id)
  }

  #writeOldest(id: NodeId): void {
    const { disk, pending } = this.#cluster.member(id)
    const write = pending.shift()!
    disk.perform(write)
    this.#print(this.#cluster.step(id, [{ kind: 'written', write: write.id }]))
  }

  #timeOut(id: NodeId): void {
    const { network, settings } = this.#cluster
    const node = this.#cluster.member(id).node!
    const { role } = node.view()
    for (let tick = 0; tick < 2 * settings.electionTicks && node.view().role === role; tick++) {
      const sent = network.length
      this.#step(id, { kind: 'tick' })
      const message = network[sent]?.message
      if (message?.kind === 'request_vote' && message.preVote) return
    }
  }

  /** Delivers the chosen messages, and those that they cause, until none is left. */
  #deliverAll(chosen: (message: InFlight) => boolean, printed: boolean): void {
    while (this.#deliverNext(chosen, printed)) {}
  }

  #deliverNext(chosen: (message: InFlight) => boolean, printed: boolean): boolean {
    const place = this.#cluster.network.findIndex(chosen)
    if (place < 0) return false
    const [message] = this.#cluster.network.splice(place, 1)
    this.#deliver(message!, printed)
    return true
  }

  #deliver(message: InFlight, printed: boolean): void {
    const lost = this.#cut.has(linkOf(message)) || this.#cluster.member(message.to).node === undefined
    if (printed) this.#lines.push(`  ${linkOf(message)} ${show(message.message)}${lost ? ' (lost)' : ''}`)
    if (!lost) this.#step(message.to, { kind: 'message', from: message.from, message: message.message })
  }

  #endSnapshots(arrive: boolean): void {
    for (const snapshot of this.#cluster.snapshots.splice(0)) {
      if (arrive) this.#install(snapshot)
      this.#step(snapshot.from, { kind: 'snapshot_ended', peer: snapshot.to })
    }
  }

  #install(snapshot: Snapshot): void {
    if (!this.#cluster.install(snapshot)) return
    const { to, checkpoint } = snapshot
    const status = this.#cluster.member(to).node!.status()
    this.#lines.push(
      `${to} installs a snapshot up to ${checkpoint.start.index}`,
      ...changes(this.#known.get(to), status),
    )
    this.#known.set(to, status)
  }

  #keep(kept: (message: InFlight) => boolean): void {
    for (const message of this.#cluster.network) {
      if (!kept(message)) this.#lines.push(`  ${linkOf(message)} ${show(message.message)} (lost)`)
    }
    this.#cluster.network = this.#cluster.network.filter(kept)
  }

  #cutBetween(a: NodeId, b: NodeId): void {
    this.#cut.add(`${a}>${b}`).add(`${b}>${a}`)
  }

  #print({ status, committed, reads, write, snapshots }: Output): void {
    const { id, serving } = status
    const before = this.#known.get(id)
    this.#known.set(id, status)
    this.#lines.push(...changes(before, status))
    if (write?.truncateFrom !== undefined)
      this.#lines.push(`${id} truncates its log from ${write.truncateFrom}`)
    if (committed.length > 0) this.#lines.push(`${id} commits ${committed.map(showEntry).join(' ')}`)
    if (serving && !before?.serving) this.#lines.push(`${id} serves`)
    for (const to of snapshots) this.#lines.push(`${id} sends a snapshot to ${to}`)
    for (const read of reads) this.#lines.push(`${id} read ${read.id}: ${read.index ?? 'refused'}`)
  }

  #logs(): void {
    for (const { id, node } of this.#cluster.running) {
      const view = node!.view()
      const { start, lastIndex, commitIndex, entryAt } = view
      const held = Array.from({ length: lastIndex - start.index }, (_, i) => entryAt(start.index + i + 1)!)
      const words = [`${id}:`, ...held.map(showEntry), `| committed ${commitIndex}`]
      if (start.index > 0) words.splice(1, 0, `(${start.index}/${start.term})`)
      this.#lines.push(words.join(' '))
    }
  }
}

/** All nodes have the same timeouts, each tick of a leader is a heartbeat, and each append has one entry. */
export function clusterOfSearch(
  ids: readonly NodeId[],
  voters: readonly NodeId[],
  electionTicks: number,
): RaftCluster {
  const settings = { ...SHORT_TIMEOUTS, electionTicks, heartbeatTicks: 1, appendBytesMax: 1 }
  return new RaftCluster(ids, () => () => 0.7, settings, voters)
}

function fixedRandom(id: NodeId): () => number {
  return () => (id - 1) / 5
}

function idsOf(words = ''): NodeId[] {
  return words.split(',').map(Number)
}

function linkOf({ from, to }: InFlight): string {
  return `${from}>${to}`
}

function proposal(payload: string): Input {
  return { kind: 'propose', payload: new TextEncoder().encode(payload) }
}

/** How the status of a node has changed. */
function changes(before: Status | undefined, status: Status): string[] {
  const { id, role, term, leader, config } = status
  const lines: string[] = []
  if (before?.role !== role || before.term !== term || before.leader !== leader) {
    lines.push(
      `${id} is ${role} in term ${term}${role === 'follower' ? `, leader ${leader || 'unknown'}` : ''}`,
    )
  }
  if (before !== undefined && before.config !== config && showMembers(before.config) !== showMembers(config))
    lines.push(`${id} has members ${showMembers(config)}`)
  return lines
}

/** `index/term:payload`. A no-op has no payload; an entry that changes the members has them in brackets. */
function showEntry({ index, term, payload, config }: Entry): string {
  const text = payload.length > 0 ? `:${new TextDecoder().decode(payload)}` : ''
  return `${index}/${term}${text}${config === undefined ? '' : showMembers(config)}`
}

/** `[new voters + learners]`, and while joint `[new voters + learners, as well as old voters]`. */
function showMembers({ voters, outgoing, learners }: Configuration): string {
  const added = learners.length > 0 ? ` + ${learners.join(' ')}` : ''
  return `[${voters.join(' ')}${added}${outgoing.length > 0 ? `, outgoing ${outgoing.join(' ')}` : ''}]`
}

function show(message: Message): string {
  const { term } = message
  switch (message.kind) {
    case 'request_vote':
      return `request ${message.preVote ? 'pre-vote' : 'vote'} t${term} last ${message.lastIndex}/${message.lastTerm}${message.transfer ? ', leadership transfer' : ''}`
    case 'request_vote_response':
      return `${message.preVote ? 'pre-vote' : 'vote'} t${term} ${message.granted ? 'granted' : 'refused'}`
    case 'append_entries': {
      const entries = message.entries.map((entry) => ` ${showEntry(entry)}`).join('')
      const { prevIndex, prevTerm, commit, round } = message
      return `append t${term} after ${prevIndex}/${prevTerm}${entries} commit ${commit} round ${round}`
    }
    case 'append_entries_response': {
      const { index, hintIndex, hintTerm, round } = message
      const result = message.accepted
        ? `accepted ${index}`
        : `refused ${index}, hint ${hintIndex}/${hintTerm}`
      return `append t${term} ${result} round ${round}`
    }
    case 'commit':
      return `commit t${term} ${message.commit}`
    case 'read_index':
      return `read index t${term}`
    case 'read_index_response':
      return `read index t${term}: ${message.index || 'refused'}`
    case 'timeout_now':
      return `timeout now t${term}`
  }
}
