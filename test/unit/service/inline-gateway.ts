import { CoreLink } from '../../../src/gateway/admission/core-link.js'
import { ClientPort } from '../../../src/gateway/client-port.js'
import { gatewayParts } from '../../../src/gateway/gateway-parts.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import type { NodeConfig } from '../../../src/platform/config/config.js'
import type { Logger } from '../../../src/platform/log/logger.js'
import { version } from '../../../src/platform/version.js'
import { NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import type { CallDispatcher } from '../../../src/service/link/call-dispatcher.js'
import { GatewayLink } from '../../../src/service/link/gateway-link.js'

const MEMORY_BYTES_MAX = 1024 ** 3

/** Stands in for `GatewayProcess`: the real client port and both ends of the real link, in the process of the test. */
export class InlineGateway {
  readonly started: Promise<void>
  readonly residentBytes = 0
  readonly restarts = 0
  calls: CallDispatcher | undefined
  readonly #address: string
  #port: ClientPort | undefined

  constructor(config: NodeConfig, logger: Logger) {
    const onControl = () => undefined
    const core: GatewayLink = new GatewayLink({
      clock,
      write: (bytes) => {
        link.receive(bytes)
        return true
      },
      server: () => this.calls,
      onControl,
    })
    const link = new CoreLink({ clock, write: (bytes) => core.receive(bytes), onControl })
    const setup = { config, version, memoryBytesMax: MEMORY_BYTES_MAX }
    this.#address = config.client
    this.started = gatewayParts(setup, link, { logger, load: (load) => load() }).then((parts) => {
      this.#port = new ClientPort(parts)
    })
  }

  get figures() {
    return this.#port?.figures
  }

  async listen(): Promise<void> {
    await this.#port!.listener.listen(this.#address)
  }

  setServing(isServing: boolean): void {
    this.#port?.setServing(isServing)
  }

  async drain(): Promise<void> {
    this.setServing(false)
    await this.#port?.listener.drain(NODE_LIMITS.drainMs)
  }

  async close(): Promise<void> {
    this.#port?.listener.close()
  }
}
