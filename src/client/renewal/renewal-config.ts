import type { SessionCredentials, Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { KnownCluster } from '../connection/cluster-identity.js'

/** The session that a background renewer keeps alive, and the lease that it shares with the session's owner. */
export interface RenewalConfig extends RouteNews {
  readonly session: SessionCredentials
  readonly addresses: readonly string[]
  /** Of the lease: see its constructor. */
  readonly ttlMs: number
  readonly lostMarginMs: number | undefined
  readonly memory: SharedArrayBuffer
  /** How long it renews for an owner whose event loop is blocked, in ms. */
  readonly maxStallMs: number
}

/** What the owner has learned of its cluster. */
export interface RouteNews {
  readonly topology: Topology
  readonly cluster?: KnownCluster | undefined
}
