import { EventEmitter, once } from 'node:events'
import type { NodeId } from '../../../../raft/index.js'
import { freeAddresses } from '../../../../src/cli/local-cluster/free-ports.js'
import type { LEVELS } from '../../../../src/cluster/transport/generated.js'
import { EMPTY_PEER_DIRECTORY } from '../../../../src/cluster/transport/hello.js'
import { PeerTransport } from '../../../../src/cluster/transport/index.js'
import type { Clock } from '../../../../src/platform/clock.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { createLogger, type Logger } from '../../../../src/platform/log/logger.js'
import type { PeerItem } from '../../../../src/replica/ports/transport.js'

/** The transport of one node, and what it has reported so far. */
export class Station {
  readonly items: { from: NodeId; item: PeerItem }[] = []
  readonly events: string[] = []
  readonly logged: string[] = []
  readonly transport: PeerTransport
  /** Of the log in its hello. */
  lastIndex = 0
  /** By default, every disk is known. */
  remember: (peer: NodeId, disk: number) => Promise<void> | undefined = () => undefined
  readonly #changes = new EventEmitter()

  constructor(
    self: NodeId,
    addresses: ReadonlyMap<NodeId, string>,
    clusterId = 'blue',
    clock: Clock = systemClock,
    levels?: typeof LEVELS,
  ) {
    const listen = addresses.get(self)!
    const options = {
      self,
      clusterId,
      address: listen,
      listen,
      connectionsMax: 64,
      roundTripMsMax: 20,
      level: 1,
      disk: self,
      parts: { logUpTo: async () => [], openCheckpoint: async () => undefined },
      clock,
      random: () => 0.5,
      logger: this.#logger(),
    }
    this.transport = new PeerTransport(options, levels)
    this.transport.update({ ...EMPTY_PEER_DIRECTORY, addresses })
  }

  async start(): Promise<void> {
    started.push(this)
    await this.transport.start({
      onItem: (from, item) => this.#note(() => this.items.push({ from, item })),
      onConnected: (peer) => this.#note(() => this.events.push(`connected ${peer}`)),
      onDisconnected: (peer) => this.#note(() => this.events.push(`disconnected ${peer}`)),
      onHello: () => undefined,
      onGreeted: () => this.#note(() => undefined),
      onFencedOff: (_, reason, fenceReason) =>
        this.#note(() => this.events.push(`fenced off, ${fenceReason}: ${reason}`)),
      remember: (peer, disk) => this.remember(peer, disk),
      lastIndex: () => this.lastIndex,
    })
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await once(this.#changes, 'change')
  }

  connectedTo(peer: NodeId): Promise<void> {
    return this.until(() => this.transport.connected().has(peer))
  }

  /** The other direction may be missing. */
  acceptedBy(peer: NodeId): Promise<void> {
    return this.until(() => this.events.includes(`connected ${peer}`))
  }

  #note(change: () => void): void {
    change()
    this.#changes.emit('change')
  }

  #logger(): Logger {
    return createLogger('info', {}, { write: (line) => this.#note(() => this.logged.push(line)) })
  }
}

const started: Station[] = []

/** Stops all stations that were started since the last call. */
export async function stopStations(): Promise<void> {
  for (const station of started.splice(0)) await station.transport.stop()
}

/** Free addresses of this machine, for the nodes 1, 2, … */
export async function addressesFor(count: number): Promise<Map<NodeId, string>> {
  return new Map((await freeAddresses(count)).map((address, k) => [k + 1, address]))
}

export function commit(n: number): PeerItem {
  return { kind: 'raft', message: { kind: 'commit', term: 1, commit: n } }
}
