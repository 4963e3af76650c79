import { type DynamicModule, type FactoryProvider, Logger } from '@nestjs/common'
import { DiscoveryModule, DiscoveryService } from '@nestjs/core'
import { connect } from '../connect.js'
import { RefusedError } from '../errors.js'
import type { Keeper } from '../keeper.js'
import type { ConnectOptions } from '../options.js'
import { type TroubleReport, WARNING_CODES } from '../reports/report.js'
import { type CloseOptions, DEPLOYMENT_TIMES, toCloseOptions } from '../shutdown/close-options.js'
import { borrowingKeepers, KEEPER } from './keeper-token.js'
import { KeeperLifecycle } from './lifecycle.js'

export interface LockkeeperModuleOptions extends ConnectOptions {
  /** The `host:port` addresses of some nodes, as a list or separated by commas. */
  readonly addresses: string | readonly string[]
  /**
   * The default of `borrow` for every `@Lock`. Prefer setting it per method, because it also lets calls from
   * a locked method's listeners and timers run concurrently under its token.
   */
  readonly borrow?: boolean
  /** At a shutdown, how long work may go on before its signal is aborted, in ms; 4,000 by default. */
  readonly finishMs?: number
  /** How long the shutdown waits for releases after `finishMs`, in ms; 3,000 by default. */
  readonly waitMs?: number
}

export interface LockkeeperModuleAsyncOptions
  extends Pick<DynamicModule, 'imports'>,
    Pick<FactoryProvider<LockkeeperModuleOptions>, 'inject' | 'useFactory'> {}

const closeOptionsOf = new WeakMap<Keeper, CloseOptions>()

/**
 * Import this module once, in the root module. Unless `lazy` is set, it connects at startup, and the startup
 * fails if `connect()` does.
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class LockkeeperModule {
  static forRoot(options: LockkeeperModuleOptions): DynamicModule {
    return moduleOf({ useFactory: () => options }, options)
  }

  /** Takes the options from other providers, such as a `ConfigService`. */
  static forRootAsync(options: LockkeeperModuleAsyncOptions): DynamicModule {
    return moduleOf(options)
  }
}

/**
 * @param known the options that still apply if a test replaces the keeper and `useFactory` is never called
 */
function moduleOf(
  { imports = [], inject = [], useFactory }: LockkeeperModuleAsyncOptions,
  known: Partial<LockkeeperModuleOptions> = {},
): DynamicModule {
  const connectKeeper = async (...injected: unknown[]): Promise<Keeper> => {
    const { addresses, borrow = false, finishMs, waitMs, ...options } = await useFactory(...injected)
    const closeOptions = toCloseOptions({ finishMs, waitMs }, DEPLOYMENT_TIMES)
    if (typeof borrow !== 'boolean') throw new RefusedError('INVALID', 'borrow must be true or false')
    // Treat missing addresses, such as an unset environment variable, as an empty list, which `connect`
    // refuses.
    const keeper = await connect(addresses ?? [], options)
    closeOptionsOf.set(keeper, closeOptions)
    if (borrow) borrowingKeepers.add(keeper)
    if (options.logger === undefined) keeper.onReport(logReport)
    return keeper
  }
  const startLifecycle = (keeper: Keeper, discovery: DiscoveryService): KeeperLifecycle => {
    if (known.borrow) borrowingKeepers.add(keeper)
    // A keeper that a test has injected gets no grace periods by default, because they would never end in
    // virtual time.
    const closeOptions = closeOptionsOf.get(keeper) ?? toCloseOptions(known, { finishMs: 0, waitMs: 0 })
    return new KeeperLifecycle(keeper, discovery, closeOptions)
  }
  return {
    module: LockkeeperModule,
    global: true,
    imports: [DiscoveryModule, ...imports],
    providers: [
      { provide: KEEPER, inject, useFactory: connectKeeper },
      { provide: KeeperLifecycle, inject: [KEEPER, DiscoveryService], useFactory: startLifecycle },
    ],
    exports: [KEEPER],
  }
}

/** Skips the topics that the keeper already emits as process warnings. */
function logReport({ topic, message }: TroubleReport): void {
  if (WARNING_CODES[topic] === undefined) new Logger('Lockkeeper').warn(message)
}
