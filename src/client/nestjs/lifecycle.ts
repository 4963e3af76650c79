import {
  Logger,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common'
import type { DiscoveryService } from '@nestjs/core'
import { RefusedError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import { jobsOf, type RunningJob } from './jobs.js'

/** Starts the jobs of an application, and at its end stops them and closes the keeper. */
export class KeeperLifecycle implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #keeper: Keeper
  readonly #discovery: DiscoveryService
  readonly #jobs: RunningJob[] = []

  constructor(keeper: Keeper, discovery: DiscoveryService) {
    this.#keeper = keeper
    this.#discovery = discovery
  }

  onApplicationBootstrap(): void {
    // A provider may have several tokens.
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
    await Promise.all(this.#jobs.map((job) => job.stop()))
  }

  /** After the HTTP server has closed, so that requests in progress keep their locks. */
  async onApplicationShutdown(): Promise<void> {
    await this.#keeper.close()
  }
}
