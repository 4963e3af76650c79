import type { CycleKind } from './workloads.js'

/** A lock service that takes part in the comparison. */
export interface LockService {
  /** What must be installed on this machine. */
  readonly packages: readonly string[]
  /** What its driver can do. Other workloads are left out. */
  readonly cycles: readonly CycleKind[]
  /** It has three nodes, and sessions with a TTL. */
  readonly isReplicated: boolean
  /** The most that its driver can hold. Greater steps are left out. */
  readonly idleSessionsMax?: number
  /** Called before anything is measured. Throws if a tool is missing. */
  install?(): unknown
  /** Starts the servers on this machine, with fsync on. A replicated service connects its nodes through `route`. */
  start(route: PeerRoute): Promise<Deployment>
}

/** Gives the address at which the other nodes reach the one that listens for peers at `address`. */
export type PeerRoute = (address: string) => string

export interface BenchServer {
  /** 'host:port' for clients. */
  readonly address: string
  readonly pid: number
  /** A node of Lockkeeper has the segments of its log here. */
  readonly logDirectory?: string
}

export interface Deployment extends AsyncDisposable {
  /** Such as `etcd 3.7.5`. */
  readonly release?: string
  /** Waits for a leader, which comes first. */
  servers(): Promise<readonly BenchServer[]>
  /**
   * A program in any language that makes the load. It gets four more arguments:
   *
   *     ADDRESSES CLIENTS IDLE_SESSIONS SPREAD_MS
   *
   * 1. It connects the clients, and opens as many of the idle sessions as it can in three minutes. It need not close those.
   *    Unless SPREAD_MS is 0, each idle session has its own connection, and they open at even intervals within that time.
   * 2. When it reads the line `RATE WARM_UP_MS MEASURED_MS CYCLE WORKERS NAME_BYTES RESULT_BYTES`, it runs the workers.
   *    Only the drivers of `--interfaces` need the last two, which are explained in `Workload`.
   *    If RATE is 0, a cycle is due when the one before has ended. Otherwise, the workers take turns:
   *    cycle k is due k / RATE seconds into the warm-up, and is skipped if it can't begin by a second after the measured time.
   *    A worker whose cycle has failed continues with another name. If its client does not retry by itself, it first repeats the
   *    cycle until a second after the measured time.
   * 3. It prints `begin` after the warm-up, and `end LIVE_IDLE_SESSIONS` after the measured time.
   * 4. When it reads another line, it prints `DUE GRANTED ENDED LATE` for each cycle that ended after the warm-up, in ms since
   *    then. GRANTED is `NaN` if the cycle failed. LATE is how long after DUE the worker woke up. If the worker did not sleep
   *    because the cycle was already due, LATE is 0, and may be left out.
   * 5. It prints `done`, and continues with step 2. It ends when its input is closed.
   */
  readonly driver: readonly [program: string, ...args: string[]]
  /** Warms up the servers after their start. By default, `driver` does. */
  readonly warmUpDriver?: Deployment['driver']
}
