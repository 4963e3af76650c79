import type { ConnectOptions } from '../options.js'
import type { LastRequests } from '../ports.js'

/** With the five seconds for running work, this stays below the ten after which Docker kills a process. */
export const EXIT_MS_MAX = 3_000
/** The values of `ExitThreadData.outcome`. */
export const EXIT_OUTCOME = { pending: 0, sent: 1, failed: 2 } as const

export interface ExitThreadData {
  readonly tls: string | undefined
  readonly protocol: ConnectOptions['protocol']
  readonly token: string | undefined
  readonly last: LastRequests
  readonly outcome: Int32Array
}
