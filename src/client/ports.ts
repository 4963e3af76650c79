import type { Clock } from '../platform/clock.js'
import type {
  AttachRequest,
  AttachResponse,
  CheckAccessRequest,
  CheckAccessResponse,
  EndSessionRequest,
  EndSessionResponse,
  GetAccessPolicyRequest,
  GetAccessPolicyResponse,
  GetDiagnosticsRequest,
  GetDiagnosticsResponse,
  GetNameRequest,
  GetNameResponse,
  GetStatusRequest,
  GetStatusResponse,
  KeepAliveRequest,
  KeepAliveResponse,
  ListClaimsRequest,
  ListClaimsResponse,
  ListNamesRequest,
  ListNamesResponse,
  ListSchedulesRequest,
  ListSchedulesResponse,
  ListSessionsRequest,
  ListSessionsResponse,
  SessionCredentials,
  SetAccessPolicyRequest,
  SetAccessPolicyResponse,
  SetLogLevelRequest,
  SetLogLevelResponse,
  SetResultQuotaRequest,
  SetResultQuotaResponse,
  Topology,
  WatchRequest,
  WatchResponse,
} from '../protocol/lockkeeper/v1/lockkeeper.js'

import type { RefusedError, UnreachableError } from './errors.js'

/**
 * What the client needs from its environment. `connect()` supplies the real clock, network and randomness,
 * and a simulation supplies its own.
 */
export interface Ports {
  /** The clock must show the same time in all threads. */
  readonly clock: Clock
  readonly connector: Connector
  /**
   * Returns a number in [0, 1). Without `secret`, it also generates session keys, so it should be
   * unpredictable.
   */
  readonly random: () => number
  /**
   * Replaces `random` for generating keys. Two processes restored from one image must not get the same
   * numbers from it.
   */
  readonly secret?: () => number
  /**
   * Runs a `BackgroundRenewer` in another thread. `onFailure` is called if that thread cannot start, or dies.
   * `isInUse` says whether the session holds or awaits a claim.
   */
  renewInBackground?(
    config: RenewalConfig,
    onFailure: (problem: string) => void,
    isInUse: () => boolean,
  ): BackgroundRenewal | undefined
  /** Returns a signal that aborts after this time, even if a test has stopped the timers of `clock`. */
  realTimeout?(delayMs: number): AbortSignal
}

export interface BackgroundRenewal {
  learn(route: RouteNews): void
  /**
   * Called when the session asks for a claim, so that the renewer has a fresh token before the program can
   * block.
   */
  onClaim?(): void
  stop(): void
}

export type ReaderPorts = Pick<Ports, 'clock' | 'connector' | 'random'>

/** Why a node could not be used: it refused, or it could not be reached. */
export type Problem = RefusedError | UnreachableError

/** Makes streams and calls to nodes, each at its `host:port`. */
export interface Connector {
  /** Begins a stream at once. The first frame, or `onClosed`, shows whether the node is there. */
  attach(address: string, handlers: LinkHandlers): Link
  /**
   * Calls one node, once. Rejects with a `Problem`, after `timeoutMs` at the latest.
   *
   * @param expected if the address leads to a different cluster, the call fails without being sent
   */
  call<M extends ReadMethod>(
    address: string,
    method: M,
    request: Reads[M]['request'],
    timeoutMs: number,
    expected?: KnownCluster,
  ): Promise<Reads[M]['response']>
  /**
   * Watches a name at one node, with backpressure. Throws a `Problem` when the node or the signal ends the
   * watch.
   */
  watch(
    address: string,
    request: WatchRequest,
    signal: AbortSignal,
    expected?: KnownCluster,
  ): AsyncIterable<WatchResponse>
  /** Closes everything that is open. No handler is called afterwards. */
  close(): void
}

/** These handlers are never called synchronously from `attach` or `send`. */
export interface LinkHandlers {
  readonly onFrame: (frame: AttachResponse) => void
  /** Called once when the stream ends, unless `close` was called first. No frame follows. */
  readonly onClosed: (problem: Problem) => void
}

/** One `Attach` stream. It delivers frames in order until it breaks. */
export interface Link {
  send(frame: AttachRequest): void
  /** Ends the stream. No handler is called afterwards. */
  close(): void
  /**
   * Returns a channel for batched renewals; call it after the welcome. Without a channel, the session is
   * renewed on this stream.
   */
  renewalChannel?(): RenewalChannel | undefined
}

/**
 * Renews several sessions in one call, using the node and credential of a link. It still works after that
 * link is closed.
 */
export interface RenewalChannel {
  /** Links with the same `connection` and `credential` can use each other's channels. */
  readonly connection: object
  readonly credential: string
  /**
   * Calls `onDone` later with the TTL of each session, or 0 for one that was not renewed. The list is empty
   * if the call failed. Returns a function that cancels the call.
   */
  renew(sessions: SessionCredentials[], onDone: (ttlsMs: readonly number[]) => void): () => void
}

/** Unary calls that may be repeated at will, to any node. */
export interface Reads {
  getName: { request: GetNameRequest; response: GetNameResponse }
  listClaims: { request: ListClaimsRequest; response: ListClaimsResponse }
  listSessions: { request: ListSessionsRequest; response: ListSessionsResponse }
  listSchedules: { request: ListSchedulesRequest; response: ListSchedulesResponse }
  listNames: { request: ListNamesRequest; response: ListNamesResponse }
  getStatus: { request: GetStatusRequest; response: GetStatusResponse }
  getAccessPolicy: { request: GetAccessPolicyRequest; response: GetAccessPolicyResponse }
  setAccessPolicy: { request: SetAccessPolicyRequest; response: SetAccessPolicyResponse }
  endSession: { request: EndSessionRequest; response: EndSessionResponse }
  setResultQuota: { request: SetResultQuotaRequest; response: SetResultQuotaResponse }
  getDiagnostics: { request: GetDiagnosticsRequest; response: GetDiagnosticsResponse }
  setLogLevel: { request: SetLogLevelRequest; response: SetLogLevelResponse }
  checkAccess: { request: CheckAccessRequest; response: CheckAccessResponse }
  keepAlive: { request: KeepAliveRequest; response: KeepAliveResponse }
}

export type ReadMethod = keyof Reads

/** Identifies a cluster. Two installations may have the same `clusterId`, but their `foundingId` differs. */
export interface KnownCluster {
  readonly clusterId: string
  /** Undefined if the node does not know it yet. */
  readonly foundingId: number | undefined
}

/** The session that a background renewer keeps alive, and the lease that it shares with the main thread. */
export interface RenewalConfig extends RouteNews {
  readonly session: SessionCredentials
  readonly addresses: readonly string[]
  /** The renewer thread builds its copy of the `Lease` from these three fields. */
  readonly ttlMs: number
  readonly lostMarginMs: number | undefined
  readonly memory: SharedArrayBuffer
  /** How long to keep renewing while the event loop is blocked, in ms. */
  readonly maxStallMs: number
}

/** What a session has learned about its cluster, for the background renewer. */
export interface RouteNews {
  readonly topology: Topology
  readonly cluster?: KnownCluster | undefined
}
