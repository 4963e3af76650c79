import type { Held } from '../client/handles/held.js'
import type { Keeper } from '../client/keeper.js'
import type { ConnectOptions } from '../client/options.js'
import type { Duration } from '../client/time/durations.js'

export interface TestClusterOptions {
  /** Decides elections, and the order of concurrent requests. The same seed gives the same run. A whole number; 1 by default. */
  readonly seed?: number
  /** 3 by default. With one node, time passes faster. */
  readonly nodes?: 1 | 3 | 5
  /** The wall clock when the cluster is ready, for schedules with a time of day. 2026-01-01T00:00:00Z by default. */
  readonly now?: Date
  /** Takes the first token from the real clock, so that a database that outlives one test accepts the tokens of the next. */
  readonly tokensFromClock?: boolean
}

/** A client of a test cluster, or anything that was granted to it: a lock, a leadership, permits, a scheduled run. */
export type ClientOrClaim = Keeper | Pick<Held, 'token'>

/**
 * Real nodes and real clients in this process, on a virtual clock, with disks and networks in memory. A request completes by itself, in a
 * few virtual milliseconds. Otherwise time stands still: whatever waits for a timeout needs `advance()` or `advanceUntil()`.
 *
 * Methods throw, or reject with, a `TestClusterError` if they cannot do what they are asked for.
 */
export interface TestCluster extends AsyncDisposable {
  /** The virtual wall clock. */
  readonly now: Date
  /** A client on a machine of its own. Without `finishMs` and `waitMs`, its `close()` ends its faults, and needs no `advance()`. Rejects as `connect()` does. */
  connect(options?: ConnectOptions): Promise<Keeper>
  /** Lets time pass, and runs everything that is due meanwhile. */
  advance(duration: Duration): Promise<void>
  /**
   * Lets time pass until the promise settles, and has its outcome. Rejects after `limit`, 5 minutes by default. Not for promises that wait
   * for real I/O: virtual time would race against it.
   */
  advanceUntil<T>(promise: PromiseLike<T>, limit?: Duration): Promise<T>
  /**
   * Keeps the renewals of the holder from the cluster until its session has expired, which takes up to its TTL of virtual time. The holder
   * loses all its claims, and the next waiters are granted theirs: for work that is done once, this also lets its lock delay pass.
   */
  expire(claim: Pick<Held, 'token'>): Promise<void>
  /**
   * Stops the client, like SIGSTOP: it sends and receives nothing, and its clock stands still. Its locks seem `held` until `thaw()`, so a
   * write with one of them is the write of a holder that was frozen right after its last check.
   */
  freeze(holder: ClientOrClaim): void
  /** Lets a frozen client continue. Resolves when it has noticed what it has missed. */
  thaw(holder: ClientOrClaim): Promise<void>
  /** Drops all packets of the client. It keeps running: as time passes, its locks become `unsure`, and then `lost`. */
  cutOff(client: ClientOrClaim): void
  /** Ends `cutOff()`, and lets half a second pass, in which packets are sent again. */
  reconnect(client: ClientOrClaim): Promise<void>
  /**
   * Cuts the power of the leader. If a majority is left, lets time pass until there is another leader, and half a second more, in which
   * clients move to it. Resolves with the number of the killed node.
   */
  killLeader(): Promise<number>
  /** Starts all killed nodes from their disks, and lets time pass as `killLeader()` does. */
  restartNodes(): Promise<void>
  /** Closes all clients, frees all that they hold, and stops the clock. An idle cluster that is not closed does not keep the process running. */
  close(): Promise<void>
}
