/**
 * The client of a Lockkeeper cluster.
 *
 *     const keeper = await connect('127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103')
 *     await using lock = await keeper.lock('orders/42', { waitMs: 5_000 })
 *     await db.query('update orders set … where id = 42 and fence <= $1', [lock.token])
 */

export type { Clock, Timer } from '../platform/clock.js'
export type {
  NameSuspension,
  NameUsage,
  StoredResult,
  TopologyMember,
} from '../protocol/lockkeeper/v1/lockkeeper.js'
export { connect, connectWith } from './connect.js'
export { type CronTaskOptions, cronTask } from './cron-task.js'
export type { ListedSession as SessionState, TopologyInfo as Topology } from './deprecated/fields.js'
export type * from './deprecated/types.js'
export type { Duration } from './durations.js'
export {
  ConnectError,
  DeadlockError,
  type ErrorCode,
  KeeperClosedError,
  LockkeeperError,
  LockLostError,
  LockTimeoutError,
  type RefusalName,
  RefusedError,
  ScheduleMissedError,
  ScheduleOverrunError,
  SessionLostError,
  type Tried,
  UnreachableError,
} from './errors.js'
export type { KeeperEvent, KeeperLogger } from './events.js'
export type { AcquireEvent, Keeper, SessionInfo } from './keeper.js'
export { type Liveness, liveness } from './liveness.js'
export { assertHeld, type CurrentLock, currentLock, runInLockContext } from './lock-context.js'
export type { ConnectOptions } from './options.js'
export { type Outcome, type OutcomeReport, outcomeOf } from './outcome.js'
export type {
  BackgroundRenewerOwner,
  BackgroundRenewerThread,
  Connector,
  Link,
  LinkHandlers,
  Ports,
  Problem,
  ReadMethod,
  Reads,
  RenewalChannel,
} from './ports.js'
export type { ArrivalOptions } from './primitives/arrivals.js'
export type { Barrier, EnterOptions } from './primitives/barrier.js'
export type { ClaimOptions } from './primitives/claim-options.js'
export type { CountDown } from './primitives/count-down.js'
export type { CampaignOptions, Election, LeaderEvent } from './primitives/election.js'
export type { ExportedLock, ExportOptions } from './primitives/exported-lock.js'
export type {
  Group,
  GroupEvent,
  GroupMember,
  JoinOptions,
  MemberEvent,
  MembersEvent,
  Membership,
} from './primitives/group.js'
export type { Held, LockState, ReleaseOptions, ReleaseOutcome } from './primitives/held.js'
export type { HolderOptions, InterventionOptions, SuspendOptions } from './primitives/interventions.js'
export type { Jsonified } from './primitives/jsonified.js'
export type { LeadOptions } from './primitives/lead.js'
export type { Candidate, Leadership } from './primitives/leadership.js'
export type { Lock, LockOptions, UpgradeOptions, WaitingLockOptions } from './primitives/lock.js'
export type { Mutex, MutexKey } from './primitives/mutex.js'
export type { OnceOptions } from './primitives/once.js'
export { RetriesExhaustedError } from './primitives/retry.js'
export type { Schedule, ScheduledRun, ScheduleOptions } from './primitives/schedule.js'
export type { PermitOptions, Permits, Semaphore, SemaphoreOptions } from './primitives/semaphore.js'
export { NoResultError } from './primitives/stored-result.js'
export type { WaitOptions } from './primitives/wait-options.js'
export type { ClaimInfo, InterventionInfo, NameInfo, NodeInfo, ReserveInfo } from './reading/info.js'
export type { ClaimList } from './reading/reads.js'
export type { Subscriber } from './reading/subscribe.js'
export type { ChangeEvent, StateEvent, WatchEvent, WatchOptions } from './reading/watch.js'
export type { Heartbeat, RenewalConfig } from './renewal/renewal-config.js'
export { type RunLockedOptions, runLocked } from './run-locked.js'
export { releaseOnShutdown } from './shutdown.js'
