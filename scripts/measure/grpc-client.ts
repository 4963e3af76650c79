import {
  type ChannelCredentials,
  type Client,
  type ClientOptions,
  makeGenericClientConstructor,
  type requestCallback,
} from '@grpc/grpc-js'
import { LockkeeperService } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'

type Definition = typeof LockkeeperService
type UnaryName = {
  [M in keyof Definition]: Definition[M]['responseStream'] extends false ? M : never
}[keyof Definition]

/** Only the unary calls have types. */
export type LockkeeperClient = Client & {
  readonly [M in UnaryName]: (
    request: ReturnType<Definition[M]['requestDeserialize']>,
    done: requestCallback<ReturnType<Definition[M]['responseDeserialize']>>,
  ) => unknown
}

/** The stock gRPC client of the contract. */
export const LockkeeperClient = makeGenericClientConstructor(
  LockkeeperService,
  'lockkeeper.v1.Lockkeeper',
) as unknown as new (
  address: string,
  credentials: ChannelCredentials,
  options?: ClientOptions,
) => LockkeeperClient
