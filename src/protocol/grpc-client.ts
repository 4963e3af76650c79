import {
  type ChannelCredentials,
  type Client,
  type ClientOptions,
  makeGenericClientConstructor,
} from '@grpc/grpc-js'
import { LockkeeperService } from './lockkeeper/v1/lockkeeper.js'

export type LockkeeperClient = Client

/** The stock gRPC client of the contract. It has a file of its own, so that the messages load without gRPC. */
export const LockkeeperClient: new (
  address: string,
  credentials: ChannelCredentials,
  options?: ClientOptions,
) => LockkeeperClient = makeGenericClientConstructor(LockkeeperService, 'lockkeeper.v1.Lockkeeper')
