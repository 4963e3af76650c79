import type { LockkeeperService } from '../protocol/lockkeeper/v1/lockkeeper.js'

/** The calls of the contract, all but Attach. */
type ServiceMethods = typeof LockkeeperService
type MethodsThat<Stream extends boolean> = {
  [M in Exclude<keyof ServiceMethods, 'attach'>]: ServiceMethods[M]['responseStream'] extends Stream
    ? M
    : never
}[Exclude<keyof ServiceMethods, 'attach'>]

export type UnaryMethod = MethodsThat<false>
export type StreamingMethod = MethodsThat<true>
export type AnyMethod = UnaryMethod | StreamingMethod
export type RequestTo<M extends keyof ServiceMethods> = Parameters<ServiceMethods[M]['requestSerialize']>[0]
