import type { ConnectOptions } from '../options.js'
import type { RenewalConfig, RouteNews } from '../ports.js'

/** The value of `RenewerThreadData.sessionCount` once the thread has decided to end. */
export const RETIRED = -(2 ** 30)

export interface RenewerThreadData {
  /** The owner counts a session before it sends it. So a thread without sessions can end without asking an owner that may be blocked. */
  readonly sessionCount: Int32Array
}

/** How the thread connects for a session. It depends on nothing in the environment. */
export interface RenewerCredentials {
  readonly tls: string
  readonly protocol: NonNullable<ConnectOptions['protocol']>
  readonly token: string
  /** If it is not empty, the token is in this file. */
  readonly tokenFile: string
}

/** What the thread learns about a session, which has a number of its own there. */
export type RenewerNews = { readonly number: number } & (
  | { readonly kind: 'start'; readonly config: RenewalConfig; readonly credentials: RenewerCredentials }
  | { readonly kind: 'route'; readonly route: RouteNews }
  | { readonly kind: 'token'; readonly token: string }
  | { readonly kind: 'stop' }
)

/** See `OwnerClock` for the time. */
export interface RenewerMessage {
  readonly sentMs: number
  readonly news?: RenewerNews | undefined
}
