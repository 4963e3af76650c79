import { KEY_CALLS } from './key-calls.js'
import { LockkeeperService } from './lockkeeper/v1/lockkeeper.js'

/** The calls that the gateway can make to the core, with their codecs. */
export const METHODS = { ...LockkeeperService, ...KEY_CALLS }

type ServiceMethods = typeof METHODS
type MethodsThat<Stream extends boolean> = {
  [M in Exclude<keyof ServiceMethods, 'attach'>]: ServiceMethods[M]['responseStream'] extends Stream
    ? M
    : never
}[Exclude<keyof ServiceMethods, 'attach'>]

export type UnaryMethod = MethodsThat<false>
export type StreamingMethod = MethodsThat<true>
/** The calls that a node forwards to the leader. */
export type LeaderMethod =
  `${'add' | 'update' | 'promote' | 'remove'}Member` | 'listMembers' | 'transferLeadership'
export type AnyMethod = UnaryMethod | StreamingMethod
export type RequestTo<M extends keyof ServiceMethods> = Parameters<ServiceMethods[M]['requestSerialize']>[0]
export type ResponseOf<M extends keyof ServiceMethods> = ReturnType<ServiceMethods[M]['responseDeserialize']>

const CONTRACT_METHODS: ReadonlyMap<string, string> = new Map(
  Object.entries(LockkeeperService).map(([method, { path }]) => [
    path.slice(path.lastIndexOf('/') + 1),
    method,
  ]),
)

/** Looks up a public method by its name in the .proto, such as `Acquire`. */
export function contractMethod(name: string): keyof typeof LockkeeperService | undefined {
  return CONTRACT_METHODS.get(name) as keyof typeof LockkeeperService | undefined
}
