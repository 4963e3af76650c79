/** The control messages between the core of a node and its gateway. They travel as JSON, outside of the credit window. */
import type { NodeConfig } from './config/config.js'
import type { ConnectionFigures } from './net/listener.js'

/** The gateway reports this often, and the core replies to each report. */
export const REPORT_MS = 500
/** Each process takes the other for hung after this many intervals. They are counted, because both may have been frozen. */
export const SILENT_REPORTS_MAX = 6

/** What a gateway needs to start. */
export interface GatewaySetup {
  readonly config: NodeConfig
  /** The version of the core. A gateway that is restarted after the files were replaced has another. */
  readonly version: string
  /** The core restarts a gateway whose resident memory exceeds this. */
  readonly memoryBytesMax: number
  /** A gateway in a process of its own closes the files of this directory, which it has inherited from the core. */
  readonly inheritedDirectory?: string
}

/** The state that the core wants of the gateway. A gateway that was restarted needs only the newest one. */
export interface WantedState {
  /** Rises with each change that the core waits for. */
  readonly sequence: number
  /** Only in the first message. */
  readonly setup?: GatewaySetup
  /** The selectors of revoked certificates, if this gateway does not have them yet. */
  readonly revoked?: readonly string[]
  /** Whether the ports for clients are open. The admin port always is. */
  readonly isListening: boolean
  /** Whether the node knows a leader. */
  readonly isServing: boolean
}

/** The use of the port for clients, as `status` shows it. */
export interface PortFigures extends ConnectionFigures {
  readonly calls: number
  readonly callsMax: number
  readonly callsPerConnectionMax: number
  readonly callsRefused: number
  /** A part of `connectionsRefused` on the port for clients. Only the metrics show it. */
  readonly connectionsRefusedForMemory?: number
}

export type GatewayMessage =
  | {
      readonly kind: 'report'
      readonly residentBytes: number
      readonly figures: PortFigures | undefined
      /** The gateway is loading code, which may keep it from reporting for long if the machine is busy. */
      readonly isLoading: boolean
    }
  /** The state with this number is reached, or can't be. */
  | {
      readonly kind: 'applied'
      readonly sequence: number
      readonly failure?: { readonly name: string; readonly message: string }
    }
  /** The core writes the log of both, so that it has one level, and lines are never mixed. */
  | {
      readonly kind: 'log'
      readonly level: 'info' | 'warn' | 'error'
      readonly fields: object
      readonly text: string
    }
