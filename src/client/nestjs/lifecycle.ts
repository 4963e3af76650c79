import {
  Logger,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common'
import type { DiscoveryService } from '@nestjs/core'
import { RefusedError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import type { CloseOptions } from '../shutdown/close-options.js'
import { shutdownOf } from '../shutdown/closing-keeper.js'
import { CAUSE, type ShutdownOptions } from '../shutdown/shutdown.js'
import { watchSignals } from '../shutdown/signal-watch.js'
import { jobsOf, type RunningJob } from './jobs.js'

/** Starts the jobs of an application, and at its end stops them and closes the keeper. */
export class KeeperLifecycle implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #keeper: Keeper
  readonly #discovery: DiscoveryService
  readonly #closeOptions: CloseOptions
  readonly #jobs: RunningJob[] = []
  #stopWatching: (() => void) | undefined

  constructor(keeper: Keeper, discovery: DiscoveryService, closeOptions: CloseOptions) {
    this.#keeper = keeper
    this.#discovery = discovery
    this.#closeOptions = closeOptions
  }

  onApplicationBootstrap(): void {
    // Tell the keeper at the first signal that work may start failing, because other modules close their
    // database pools before our shutdown hooks run.
    this.#stopWatching = watchSignals(() => shutdownOf(this.#keeper)?.expectFailures())
    // The same instance may be registered under several injection tokens.
    const seen = new Set<unknown>()
    for (const wrapper of [...this.#discovery.getProviders(), ...this.#discovery.getControllers()]) {
      const { instance } = wrapper
      if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue
      seen.add(instance)
      for (const [key, jobs] of jobsOf(instance))
        for (const start of jobs) {
          const where = `${instance.constructor.name}.${String(key)}`
          if (!wrapper.isDependencyTreeStatic() || wrapper.isTransient)
            throw new RefusedError(
              'INVALID',
              `${where}() has @Scheduled or @Elected, but its provider is request-scoped or transient; move it to a singleton`,
            )
          const log = (error: unknown): void => new Logger(where).error(error)
          this.#jobs.push(start(this.#keeper, (lock) => instance[key](lock), log))
        }
    }
  }

  async onModuleDestroy(): Promise<void> {
    this.#stopWatching?.()
    shutdownOf(this.#keeper)?.expectFailures()
    await Promise.all(this.#jobs.map((job) => job.stop()))
  }

  /**
   * Closes the keeper. Work may still be running, if its HTTP caller has hung up or its module shuts down
   * later.
   */
  async onApplicationShutdown(): Promise<void> {
    const options: ShutdownOptions = { ...this.#closeOptions, [CAUSE]: 'nestjs' }
    await this.#keeper.close(options)
  }
}
