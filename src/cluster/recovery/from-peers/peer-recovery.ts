import { listenAddresses, type NodeConfig } from '../../../platform/config/config.js'
import { credentialsOf } from '../../../platform/credentials.js'
import type { Logger } from '../../../platform/log/logger.js'
import { ListenError } from '../../../platform/net/listen.js'
import { DamagedDiskError, FailedDiskError } from '../../../replica/ports/disk-errors.js'
import type { IntactParts } from '../../../replica/ports/node-disk.js'
import { DamagedSnapshotError } from '../../../replica/ports/snapshot.js'
import { LockedDirectoryError, UnusableDirectoryError } from '../../../storage/files/errors.js'
import { RecoverableDisk } from '../../../storage/node-disk/index.js'
import {
  PeerIdentity,
  type PeerPort,
  RecoveryPeer,
  RecoveryPeerError,
  RecoveryServer,
} from '../../transport/index.js'
import { otherNodesOf } from '../other-nodes.js'
import { UnrestorableError } from './restoration.js'
import { restoreDisk } from './restore-disk.js'

/**
 * After these errors another attempt may succeed, because peers may start or be repaired, and an operator may
 * free disk space or the port.
 */
const TEMPORARY = [
  DamagedDiskError,
  DamagedSnapshotError,
  FailedDiskError,
  ListenError,
  LockedDirectoryError,
  RecoveryPeerError,
  UnrestorableError,
  UnusableDirectoryError,
]

interface OpenDisk {
  readonly recoverable: RecoverableDisk
  readonly port: PeerPort
}

/**
 * Restores a damaged disk to exactly what it contained, from its intact parts and the disks of peers.
 * Meanwhile this node serves its intact parts to peers, whose disks may be damaged elsewhere. The node then
 * continues as the same member. A disk that can't be restored is left unchanged.
 */
export class PeerRecovery {
  readonly #config: NodeConfig
  readonly #identity: PeerIdentity
  readonly #logger: Logger
  #disk: OpenDisk | undefined
  #reported = ''

  constructor(config: NodeConfig, logger: Logger) {
    this.#config = config
    this.#identity = new PeerIdentity(credentialsOf(config, 'peer', logger), config.clusterId)
    this.#logger = logger
  }

  /**
   * Resolves with true if the disk is restored, or with false after a temporary failure, which is logged
   * unless it repeats the last one. Rejects on any other error.
   */
  async attempt(): Promise<boolean> {
    const peers: RecoveryPeer[] = []
    try {
      this.#disk ??= await this.#open()
      await this.#restore(this.#disk.recoverable, peers)
      return true
    } catch (error) {
      if (!isTemporary(error)) throw error
      const reason = error.message
      if (reason !== this.#reported)
        this.#logger.warn({ reason }, "the disk can't be restored from the peers yet; retrying")
      this.#reported = reason
      return false
    } finally {
      for (const peer of peers) peer.close()
    }
  }

  async close(): Promise<void> {
    this.#disk?.port.close()
    await this.#disk?.recoverable.close()
    this.#disk = undefined
  }

  async #open(): Promise<OpenDisk> {
    const { id: self, clusterId, data } = this.#config
    const recoverable = await RecoverableDisk.open(data)
    try {
      const server = new RecoveryServer({
        clusterId,
        self,
        identity: this.#identity,
        parts: recoverable,
        logger: this.#logger,
      })
      return { recoverable, port: await server.listen(listenAddresses(this.#config).peer) }
    } catch (error) {
      await recoverable.close()
      throw error
    }
  }

  async #restore(recoverable: RecoverableDisk, peers: RecoveryPeer[]): Promise<void> {
    const connected = await this.#connect(peers)
    const sources = peers.map((peer) => this.#skippingFailures(peer))
    const { start, entries } = await restoreDisk(this.#config, recoverable, sources)
    this.#logger.warn(
      { peers: connected, checkpoint: start.index, last: entries.at(-1)?.index ?? start.index },
      'the disk is restored: the node continues as the same member',
    )
  }

  async #connect(peers: RecoveryPeer[]): Promise<number[]> {
    const { id: from, clusterId } = this.#config
    const connected: number[] = []
    for (const { id: to, peer: address } of await otherNodesOf(this.#config)) {
      try {
        peers.push(await RecoveryPeer.connect({ clusterId, identity: this.#identity, from, to, address }))
        connected.push(to)
      } catch (error) {
        if (!(error instanceof RecoveryPeerError)) throw error
        this.#logger.info({ peer: to, reason: error.message }, "this peer can't help to restore the disk")
      }
    }
    return connected
  }

  /** Wraps a peer so that a failed request returns nothing, because other peers may have what is missing. */
  #skippingFailures(peer: RecoveryPeer): IntactParts {
    const skip = (error: unknown): undefined => {
      if (!(error instanceof RecoveryPeerError)) throw error
      this.#logger.warn({ reason: error.message }, 'a peer failed while the disk was being restored')
    }
    return {
      logUpTo: async (last) => (await peer.logUpTo(last).catch(skip)) ?? [],
      openCheckpoint: () => peer.openCheckpoint().catch(skip),
    }
  }
}

function isTemporary(error: unknown): error is Error {
  return TEMPORARY.some((kind) => error instanceof kind)
}
