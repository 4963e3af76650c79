import { setMaxListeners } from 'node:events'
import {
  Logger,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common'
import { type DiscoveryService, MetadataScanner } from '@nestjs/core'
import { RefusedError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import type { Schedule } from '../primitives/schedule.js'
import { jobsOf } from './jobs.js'

/** Starts the jobs of an application, and at its end stops them and closes the keeper. */
export class KeeperLifecycle implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #keeper: Keeper
  readonly #discovery: DiscoveryService
  readonly #schedules: Schedule[] = []
  readonly #shutdown = new AbortController()

  constructor(keeper: Keeper, discovery: DiscoveryService) {
    this.#keeper = keeper
    this.#discovery = discovery
    // Each leader listens to it.
    setMaxListeners(0, this.#shutdown.signal)
  }

  onApplicationBootstrap(): void {
    // A provider may have several tokens.
    const seen = new Set<unknown>()
    const scanner = new MetadataScanner()
    for (const wrapper of [...this.#discovery.getProviders(), ...this.#discovery.getControllers()]) {
      const { instance } = wrapper
      if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue
      seen.add(instance)
      const prototype = Object.getPrototypeOf(instance)
      for (const key of scanner.getAllMethodNames(prototype))
        for (const { name, options, work } of jobsOf(prototype[key])) {
          const where = `${prototype.constructor.name}.${key}`
          if (!wrapper.isDependencyTreeStatic() || wrapper.isTransient)
            throw new RefusedError(
              'INVALID',
              `${where}() has @Scheduled or @Elected, but its provider is request-scoped or transient; move it to a singleton`,
            )
          const { onError = (error: unknown) => new Logger(where).error(error) } = options
          this.#schedules.push(
            this.#keeper.schedule(name, { ...options, onError }, (run) =>
              work((lock) => instance[key](lock), run, this.#shutdown.signal),
            ),
          )
        }
    }
  }

  async onModuleDestroy(): Promise<void> {
    const stopped = this.#schedules.map((schedule) => schedule.stop())
    this.#shutdown.abort()
    await Promise.all(stopped)
  }

  /** After the HTTP server has closed, so that requests in progress keep their locks. */
  async onApplicationShutdown(): Promise<void> {
    await this.#keeper.close()
  }
}
