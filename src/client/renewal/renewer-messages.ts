import type { ConnectOptions } from '../options.js'
import type { RenewalConfig, RouteNews } from '../ports.js'

/** The value of `RenewerThreadData.sessionCount` once the thread has decided to end. */
export const RETIRED = -(2 ** 30)

export interface RenewerThreadData {
  /**
   * The number of sessions. The main thread increments it before it sends a session, so the renewer thread
   * can safely exit at 0.
   */
  readonly sessionCount: Int32Array
}

/** All that the thread needs to connect for a session, since it has no environment variables. */
export interface RenewerCredentials {
  readonly tls: string
  readonly protocol: NonNullable<ConnectOptions['protocol']>
  readonly token: string
  /** The file to read the token from; empty if there is none. */
  readonly tokenFile: string
}

/** A message to the renewer thread about the session with this `number`. */
export type RenewerNews = { readonly number: number } & (
  | { readonly kind: 'start'; readonly config: RenewalConfig; readonly credentials: RenewerCredentials }
  | { readonly kind: 'route'; readonly route: RouteNews }
  | { readonly kind: 'token'; readonly token: string }
  | { readonly kind: 'stop' }
)

/** A message to the renewer thread. `OwnerClock` uses `sentMs` to estimate the sender's clock. */
export interface RenewerMessage {
  readonly sentMs: number
  readonly news?: RenewerNews | undefined
}
