import type { DynamicModule, FactoryProvider } from '@nestjs/common'
import { DiscoveryModule, DiscoveryService } from '@nestjs/core'
import { connect } from '../connect.js'
import type { Keeper } from '../keeper.js'
import type { ConnectOptions } from '../options.js'
import { KEEPER } from './keeper-token.js'
import { KeeperLifecycle } from './lifecycle.js'

export interface LockkeeperModuleOptions extends ConnectOptions {
  /** `host:port` of some nodes, in a list or separated by commas. */
  readonly addresses: string | readonly string[]
}

export interface LockkeeperModuleAsyncOptions
  extends Pick<DynamicModule, 'imports'>,
    Pick<FactoryProvider<LockkeeperModuleOptions>, 'inject' | 'useFactory'> {}

/** Import it once, in the root module. It connects while the application starts, which fails as `connect()` does. */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class LockkeeperModule {
  static forRoot(options: LockkeeperModuleOptions): DynamicModule {
    return LockkeeperModule.forRootAsync({ useFactory: () => options })
  }

  /** With options from other providers, such as a `ConfigService`. */
  static forRootAsync({
    imports = [],
    inject = [],
    useFactory,
  }: LockkeeperModuleAsyncOptions): DynamicModule {
    const connectKeeper = async (...injected: unknown[]): Promise<Keeper> => {
      const { addresses, ...options } = await useFactory(...injected)
      // An environment variable that is not set gets the error for an empty list.
      return await connect(addresses ?? [], options)
    }
    return {
      module: LockkeeperModule,
      global: true,
      imports: [DiscoveryModule, ...imports],
      providers: [
        { provide: KEEPER, inject, useFactory: connectKeeper },
        {
          provide: KeeperLifecycle,
          inject: [KEEPER, DiscoveryService],
          useFactory: (keeper: Keeper, discovery: DiscoveryService) => new KeeperLifecycle(keeper, discovery),
        },
      ],
      exports: [KEEPER],
    }
  }
}
