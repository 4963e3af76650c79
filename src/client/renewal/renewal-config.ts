import type { SessionCredentials, Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { KnownCluster } from '../connection/cluster-identity.js'

/** The session that a background renewer keeps alive, and the lease that it shares with the session's owner. */
export interface RenewalConfig {
  readonly session: SessionCredentials
  readonly addresses: readonly string[]
  /** Of the lease: see its constructor. */
  readonly sentMs: number
  readonly ttlMs: number
  readonly lostMarginMs: number | undefined
  readonly memory: SharedArrayBuffer
  /** How long it renews for an owner whose event loop is blocked, in ms. */
  readonly maxStallMs: number
}

/** Proves that the owner's event loop turns. */
export interface Heartbeat {
  readonly sentMs: number
  /** As the owner knows it. */
  readonly topology: Topology
  /** The cluster from which the owner has that. */
  readonly cluster?: KnownCluster | undefined
}
