/**
 * The control messages between the core of a node and its gateway. They travel as JSON, and are exempt from
 * flow control.
 */
import type { NodeConfig } from './config/config.js'
import type { ConnectionFigures } from './net/listener.js'

/** The gateway reports this often, and the core replies to each report. */
export const REPORT_MS = 500
/**
 * The gateway and the core each consider the other hung after this many `REPORT_MS` intervals without a
 * message. Counting intervals, not elapsed time, avoids a false alarm after both were frozen.
 */
export const SILENT_REPORTS_MAX = 6

export interface GatewaySetup {
  readonly config: NodeConfig
  /** The core's version. A gateway that restarts after the files were upgraded may have a different one. */
  readonly version: string
  /** The core restarts a gateway whose resident memory exceeds this. */
  readonly memoryBytesMax: number
  /** The data directory. A gateway process closes any files in it that it inherited open from the core. */
  readonly inheritedDirectory?: string
}

/** The state that the core wants the gateway to be in. A restarted gateway needs only the latest message. */
export interface WantedState {
  /** This number increases with each change for which the core awaits an `applied` message. */
  readonly sequence: number
  /** The setup is sent only in the first message. */
  readonly setup?: GatewaySetup
  /** The selectors of revoked certificates, if this gateway does not have them yet. */
  readonly revoked?: readonly string[]
  /** Whether the client ports are open. The admin port is always open. */
  readonly isListening: boolean
  /** Whether the node knows a leader. */
  readonly isServing: boolean
}

/** The usage of the client port, as `status` shows it. */
export interface PortFigures extends ConnectionFigures {
  readonly calls: number
  readonly callsMax: number
  readonly callsPerConnectionMax: number
  readonly callsRefused: number
  /** How many of `connectionsRefused` were refused for lack of memory. */
  readonly connectionsRefusedForMemory?: number
}

export type GatewayMessage =
  | {
      readonly kind: 'report'
      readonly residentBytes: number
      readonly figures: PortFigures | undefined
      /** True while the gateway loads code, which can delay its reports on a busy machine. */
      readonly isLoading: boolean
    }
  /** The gateway has applied the `WantedState` with this sequence number, or has failed to. */
  | {
      readonly kind: 'applied'
      readonly sequence: number
      readonly failure?: { readonly name: string; readonly message: string }
    }
  /**
   * A log line. The core writes the log for both processes, so that one level applies and lines never
   * interleave.
   */
  | {
      readonly kind: 'log'
      readonly level: 'info' | 'warn' | 'error'
      readonly fields: object
      readonly text: string
    }
