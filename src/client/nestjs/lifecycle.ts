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
import { type ClosingKeeper, EXPECT_FAILURES } from '../shutdown/closing-keeper.js'
import { NESTJS_POLICY } from '../shutdown/nestjs-policy.js'
import { POLICY } from '../shutdown/policy.js'
import type { ShutdownOptions } from '../shutdown/shutdown.js'
import { watchSignals } from '../shutdown/signal-watch.js'
import { jobsOf, type RunningJob } from './jobs.js'

/** Starts the jobs of an application, and at its end stops them and closes the keeper. */
export class KeeperLifecycle implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly #keeper: Keeper & ClosingKeeper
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
    // The modules of the application close their pools before any hook of this one runs.
    this.#stopWatching = watchSignals(() => this.#keeper[EXPECT_FAILURES]?.())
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
    this.#stopWatching?.()
    this.#keeper[EXPECT_FAILURES]?.()
    await Promise.all(this.#jobs.map((job) => job.stop()))
  }

  /**
   * Nest has closed the HTTP server by now. Work may still run if its caller has hung up, or if it belongs to a module that Nest shuts
   * down later.
   *
   * @param signal undefined if the program has called `app.close()`, as a test does
   */
  async onApplicationShutdown(signal?: string): Promise<void> {
    // A signal can interrupt work that releases in a `finally` block.
    const waitFor = signal === undefined ? 'work' : 'release'
    const options: ShutdownOptions = { ...this.#closeOptions, waitFor, [POLICY]: NESTJS_POLICY }
    await this.#keeper.close(options)
  }
}
