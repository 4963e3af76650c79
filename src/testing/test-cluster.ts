import type { Held } from '../client/handles/held.js'
import type { Keeper } from '../client/keeper.js'
import type { ConnectOptions } from '../client/options.js'
import type { Duration } from '../client/time/durations.js'

export interface TestClusterOptions {
  /**
   * Decides elections and the order of concurrent requests, so the same seed gives the same run. It is a
   * whole number; 1 by default.
   */
  readonly seed?: number
  /** The number of nodes; 3 by default. With one node, virtual time passes faster. */
  readonly nodes?: 1 | 3 | 5
  /**
   * The wall clock when the cluster is ready, for schedules with a time of day. 2026-01-01T00:00:00Z by
   * default.
   */
  readonly now?: Date
  /**
   * Takes the first token from the real clock, so that a database that outlives one test accepts the tokens
   * of the next.
   */
  readonly tokensFromClock?: boolean
}

/**
 * A client of a test cluster, or anything that was granted to it: a lock, a leadership, permits, a scheduled
 * run.
 */
export type ClientOrClaim = Keeper | Pick<Held, 'token'>

/**
 * Real nodes and real clients in this process, on a virtual clock, with disks and networks in memory. A
 * request completes by itself, in a few virtual milliseconds. Otherwise time stands still, so whatever waits
 * for a timeout needs `advance()` or `advanceUntil()`.
 *
 * Methods report failures with a `TestClusterError`.
 */
export interface TestCluster extends AsyncDisposable {
  /** The virtual wall clock. */
  readonly now: Date
  /**
   * Connects a client on a simulated machine of its own. Rejects as `connect()` does. The client's `close()`
   * thaws and reconnects it, and needs no `advance()`, unless you pass it `finishMs` or `waitMs`.
   */
  connect(options?: ConnectOptions): Promise<Keeper>
  /** Lets time pass, and runs everything that is due meanwhile. */
  advance(duration: Duration): Promise<void>
  /**
   * Lets time pass until the promise settles, and settles the same way. Rejects after `limit`, 5 minutes by
   * default. Do not pass a promise that waits for real I/O, because virtual time would race against it.
   */
  advanceUntil<T>(promise: PromiseLike<T>, limit?: Duration): Promise<T>
  /**
   * Blocks the holder's renewals until its session has expired, which takes up to its TTL of virtual time.
   * The holder loses all its claims, and the next waiters are granted theirs. For a claim of `once()`, this
   * also lets the lock delay pass.
   */
  expire(claim: Pick<Held, 'token'>): Promise<void>
  /**
   * Stops the client, like SIGSTOP: it sends and receives nothing, and its clock stands still. Its locks seem
   * `held` until `thaw()`, so a test can write as a holder that froze right after its last check.
   */
  freeze(holder: ClientOrClaim): void
  /** Lets a frozen client continue, and resolves when it has caught up. */
  thaw(holder: ClientOrClaim): Promise<void>
  /**
   * Drops all packets of the client. It keeps running: as time passes, its locks become `unsure`, and then
   * `lost`.
   */
  cutOff(client: ClientOrClaim): void
  /** Ends `cutOff()`, and lets half a second pass, in which packets are sent again. */
  reconnect(client: ClientOrClaim): Promise<void>
  /**
   * Cuts the leader's power, and resolves with its node number. If a majority remains, it first lets time
   * pass until there is a new leader, plus half a second for clients to move there.
   */
  killLeader(): Promise<number>
  /** Starts all killed nodes from their disks, and lets time pass as `killLeader()` does. */
  restartNodes(): Promise<void>
  /**
   * Closes all clients, frees all that they hold, and stops the clock. An idle cluster that is not closed
   * does not keep the process running.
   */
  close(): Promise<void>
}
