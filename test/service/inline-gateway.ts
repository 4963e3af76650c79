import { ClientPort } from '../../src/gateway/client-port.js'
import { CoreLink } from '../../src/gateway/core-link.js'
import { gatewayParts } from '../../src/gateway/gateway-parts.js'
import { GATEWAY_LIMITS } from '../../src/gateway/limits.js'
import { systemClock as clock } from '../../src/platform/clock.js'
import type { NodeConfig } from '../../src/platform/config/config.js'
import type { Logger } from '../../src/platform/log/logger.js'
import { version } from '../../src/platform/version.js'
import { RefusalError } from '../../src/protocol/refusal.js'
import type { CallDispatcher } from '../../src/service/link/call-dispatcher.js'
import { GatewayLink } from '../../src/service/link/gateway-link.js'

const MEMORY_BYTES_MAX = 1024 ** 3
const NOT_SERVING = new RefusalError('BUSY', 'the node does not run')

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
      onCall: (call, start) => (this.calls ? this.calls.open(call, start) : call.end(NOT_SERVING)),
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
    await this.#port?.listener.drain(GATEWAY_LIMITS.drainMs)
  }

  async close(): Promise<void> {
    this.#port?.listener.close()
  }
}
