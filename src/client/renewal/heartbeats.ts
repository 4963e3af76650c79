import type { Timer } from '../../platform/clock.js'
import type { BackgroundRenewerOwner, BackgroundRenewerThread, Ports } from '../ports.js'
import type { Route } from '../session/route.js'
import type { RenewalConfig } from './renewal-config.js'

/** Heartbeats are frequent, so that a late one does not look like a stalled event loop. */
const HEARTBEATS_PER_TTL = 10

/** Starts the background renewer of a session, and sends it heartbeats as long as the event loop here turns. */
export class Heartbeats {
  readonly #clock: Ports['clock']
  readonly #route: Route
  readonly #renewer: BackgroundRenewerThread
  readonly #everyMs: number
  #timer: Timer | undefined

  constructor(ports: Ports, route: Route, config: RenewalConfig, owner: BackgroundRenewerOwner) {
    this.#clock = ports.clock
    this.#route = route
    this.#renewer = ports.startBackgroundRenewer(config, owner)
    this.#everyMs = config.ttlMs / HEARTBEATS_PER_TTL
    this.#send()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#renewer.stop()
  }

  #send(): void {
    const { topology, cluster } = this.#route
    this.#renewer.send({ sentMs: this.#clock.nowMs(), topology, cluster })
    this.#timer = this.#clock.after(this.#everyMs, () => this.#send())
  }
}
