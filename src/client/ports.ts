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

/** What the client needs from its environment. `connect()` gives it the real clock, network and randomness; a simulation its own. */
export interface Ports {
  /** Its milliseconds are the same in all threads. */
  readonly clock: Clock
  readonly connector: Connector
  /** At least 0, less than 1. Without `secret`, it also makes the session's key, so it should not be guessable. */
  readonly random: () => number
  /** It replaces `random` for keys. Two processes that were restored from one image must not draw the same numbers from it. */
  readonly secret?: () => number
  /** Runs a `BackgroundRenewer` in another thread. `onFailure` gets why there is no such thread, now or later. `isInUse` says whether the session holds or awaits a claim. */
  renewInBackground?(
    config: RenewalConfig,
    onFailure: (problem: string) => void,
    isInUse: () => boolean,
  ): BackgroundRenewal | undefined
  /** Is aborted after this time, even if a test has stopped the timers of `clock`. */
  realTimeout?(delayMs: number): AbortSignal
}

/** A `BackgroundRenewer` in another thread. */
export interface BackgroundRenewal {
  learn(route: RouteNews): void
  /** The session asks for a claim, and its owner may block as soon as that is granted. */
  onClaim?(): void
  stop(): void
}

/** A client needs only these ports to read. */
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
   * @param expected makes the call fail unsent if the address leads to another cluster than this
   */
  call<M extends ReadMethod>(
    address: string,
    method: M,
    request: Reads[M]['request'],
    timeoutMs: number,
    expected?: KnownCluster,
  ): Promise<Reads[M]['response']>
  /**
   * Watches a name at one node, as fast as responses are asked for. Throws a `Problem` when the node or the signal ends it.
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

/** Never called from within `attach` or `send`. */
export interface LinkHandlers {
  readonly onFrame: (frame: AttachResponse) => void
  /** Once, unless `close` was called first. No frame follows. */
  readonly onClosed: (problem: Problem) => void
}

/** One Attach stream. Delivers in order, or breaks. */
export interface Link {
  send(frame: AttachRequest): void
  /** No handler is called after this. */
  close(): void
  /** Asked after the welcome. Without a channel, the session is renewed on this stream. */
  renewalChannel?(): RenewalChannel | undefined
}

/** Renews several sessions in one call, at the node of a link and with its credential. It outlasts that link. */
export interface RenewalChannel {
  /** Links for which both are the same can use each other's channels. */
  readonly connection: object
  readonly credential: string
  /**
   * `onDone` is called later, with the TTL of each session: 0 if it was not renewed, and none at all if the call has failed.
   * Returns how to cancel the call.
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

/** Tells clusters apart. Two installations of one chart have the same id, but not the same founding. */
export interface KnownCluster {
  readonly clusterId: string
  /** It is undefined if the node does not know it yet. */
  readonly foundingId: number | undefined
}

/** The session that a background renewer keeps alive, and the lease that it shares with the session's owner. */
export interface RenewalConfig extends RouteNews {
  readonly session: SessionCredentials
  readonly addresses: readonly string[]
  /** The thread builds the same `Lease` as its owner from these fields. */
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
