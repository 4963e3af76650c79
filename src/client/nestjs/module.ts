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
  /** `host:port` of some nodes, in a list or separated by commas. */
  readonly addresses: string | readonly string[]
  /**
   * The default of `borrow` for every `@Lock`. Event listeners and timers that a locked method starts then run next to it, with its token, so
   * prefer the option of the method.
   */
  readonly borrow?: boolean
  /** At a shutdown, how long work may go on before its signal is aborted, in ms; 4,000 by default. */
  readonly finishMs?: number
  /** How long the shutdown waits for releases after that, in ms; 3,000 by default. */
  readonly waitMs?: number
}

export interface LockkeeperModuleAsyncOptions
  extends Pick<DynamicModule, 'imports'>,
    Pick<FactoryProvider<LockkeeperModuleOptions>, 'inject' | 'useFactory'> {}

const closeOptionsOf = new WeakMap<Keeper, CloseOptions>()

/** Import it once, in the root module. It connects while the application starts, which fails as `connect()` does, unless it is `lazy`. */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class LockkeeperModule {
  static forRoot(options: LockkeeperModuleOptions): DynamicModule {
    return moduleOf({ useFactory: () => options }, options)
  }

  /** With options from other providers, such as a `ConfigService`. */
  static forRootAsync(options: LockkeeperModuleAsyncOptions): DynamicModule {
    return moduleOf(options)
  }
}

/** @param known also applies if a test replaces the keeper, so that `useFactory` is never called */
function moduleOf(
  { imports = [], inject = [], useFactory }: LockkeeperModuleAsyncOptions,
  known: Partial<LockkeeperModuleOptions> = {},
): DynamicModule {
  const connectKeeper = async (...injected: unknown[]): Promise<Keeper> => {
    const { addresses, borrow = false, finishMs, waitMs, ...options } = await useFactory(...injected)
    const closeOptions = toCloseOptions({ finishMs, waitMs }, DEPLOYMENT_TIMES)
    if (typeof borrow !== 'boolean') throw new RefusedError('INVALID', 'borrow must be true or false')
    // An environment variable that is not set gets the error for an empty list.
    const keeper = await connect(addresses ?? [], options)
    closeOptionsOf.set(keeper, closeOptions)
    if (borrow) borrowingKeepers.add(keeper)
    if (options.logger === undefined) keeper.onReport(logReport)
    return keeper
  }
  const startLifecycle = (keeper: Keeper, discovery: DiscoveryService): KeeperLifecycle => {
    if (known.borrow) borrowingKeepers.add(keeper)
    // The defaults would never end for a keeper of the test kit, whose time stands still.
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

/** The other topics are warnings of the process. */
function logReport({ topic, message }: TroubleReport): void {
  if (WARNING_CODES[topic] === undefined) new Logger('Lockkeeper').warn(message)
}
