import type { CycleKind } from './workloads.js'

/** A lock service that takes part in the comparison. */
export interface LockService {
  /** The Debian packages with its server and its client. */
  readonly packages: readonly string[]
  /** What its driver can do. Other workloads are left out. */
  readonly cycles: readonly CycleKind[]
  /** It has three nodes, and sessions with a TTL. */
  readonly isReplicated: boolean
  /** Starts the servers on this machine, with fsync on. */
  start(): Promise<Deployment>
}

export interface BenchServer {
  /** 'host:port' for clients. */
  readonly address: string
  readonly pid: number
}

export interface Deployment extends AsyncDisposable {
  /** Waits for a leader, which comes first. */
  servers(): Promise<readonly BenchServer[]>
  /**
   * A program in any language that makes the load. It gets seven more arguments:
   *
   *     ADDRESSES CYCLE WORKERS CLIENTS IDLE_SESSIONS WARM_UP_MS MEASURED_MS
   *
   * It prints `begin` after the warm-up, and `end` when it has measured. Once its input is closed, it prints a line for each
   * cycle that ended in between: the duration in ms, negative if the cycle failed. A worker whose cycle has failed
   * continues with another name. If an idle session is lost, the program fails.
   */
  readonly driver: readonly [program: string, ...args: string[]]
}
