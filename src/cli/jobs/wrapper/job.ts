/** What a wrapper is asked to run. */
import type { LabelledOutput } from './labelled-output.js'

/** The options that say how a job is stopped. */
export interface JobFlags {
  readonly ttl: number
  readonly leaveRunning?: boolean
  readonly awaitsBackground?: boolean
  readonly killAfter?: number
  readonly signalAll?: boolean
  readonly onLost?: string
}

export interface WrappedJob extends JobFlags {
  /** It is empty if there is none to run. */
  readonly command: readonly string[]
  /** These replace variables of the user, and `undefined` removes one. */
  readonly variables?: NodeJS.ProcessEnv
  /** Without this, the job stands in for its wrapper: it has the same directory, descriptors and terminal, and gets all its signals. */
  readonly isolation?: JobIsolation
}

/** A job that is one of several has these of its own, and gets only the signals that ask it to stop. */
export interface JobIsolation {
  readonly directory: string
  /** The text on its stdin. */
  readonly input: string
  readonly output: LabelledOutput
}
