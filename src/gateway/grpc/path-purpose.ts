import { purposeOf } from '../../protocol/call-purpose.js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { CallPurpose } from '../../protocol/operations.js'

const KEEPING_PATHS: ReadonlySet<string> = new Set([
  ...Object.entries(LockkeeperService)
    .filter(([method]) => purposeOf(method as keyof typeof LockkeeperService) === 'keeps')
    .map(([, { path }]) => path),
  // A new `Attach` stream has priority, because it may resume a session.
  LockkeeperService.attach.path,
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/v3electionpb.Election/Resign',
  '/v3lockpb.Lock/Unlock',
  // Load shedding must not make a busy node look dead.
  '/grpc.health.v1.Health/Check',
])

/** Classifies a gRPC call for load shedding by its path, before its request is read. */
export function purposeOfPath(path: string): CallPurpose {
  return KEEPING_PATHS.has(path) ? 'keeps' : 'takes'
}
