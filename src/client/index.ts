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
  SessionState,
  StoredResult,
  Topology,
  TopologyMember,
} from '../protocol/lockkeeper/v1/lockkeeper.js'
export { connect, connectWith } from './connect.js'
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
export type { ClaimOptions, HoldOptions, ScopeOptions } from './handles/claim-options.js'
export type { ExportedLock, ExportOptions } from './handles/exported-lock.js'
export type { Held, LockState, ReleaseOptions, ReleaseOutcome } from './handles/held.js'
export {
  assertHeld,
  type CurrentLock,
  currentLock,
  reportProgress,
  runInLockContext,
} from './handles/lock-context.js'
export type { WaitOptions } from './handles/wait-options.js'
export type { Keeper, SessionInfo } from './keeper.js'
export { type Liveness, liveness } from './lifecycle/liveness.js'
export type { ConnectOptions } from './options.js'
export { type Outcome, type OutcomeReport, outcomeOf } from './outcome.js'
export type {
  BackgroundRenewal,
  Connector,
  Link,
  LinkHandlers,
  Ports,
  Problem,
  ReadMethod,
  Reads,
  RenewalChannel,
  RenewalConfig,
  RouteNews,
} from './ports.js'
export type { CampaignOptions, Election, LeaderEvent } from './primitives/elections/election.js'
export type { LeadOptions } from './primitives/elections/lead.js'
export type { Candidate, Leadership } from './primitives/elections/leadership.js'
export type { ArrivalOptions } from './primitives/groups/arrivals.js'
export type { Barrier, EnterOptions } from './primitives/groups/barrier.js'
export type { ArriveOptions, CountDown } from './primitives/groups/count-down.js'
export type {
  Group,
  GroupEvent,
  GroupMember,
  JoinOptions,
  MemberEvent,
  MembersEvent,
  Membership,
  StayOptions,
} from './primitives/groups/group.js'
export type { HolderOptions, InterventionOptions, SuspendOptions } from './primitives/locks/interventions.js'
export type { Lock, LockOptions, UpgradeOptions, WaitingLockOptions } from './primitives/locks/lock.js'
export type { LockAnyOptions } from './primitives/locks/lock-any.js'
export type { Mutex, MutexKey } from './primitives/locks/mutex.js'
export type { PermitOptions, Permits, Semaphore, SemaphoreOptions } from './primitives/locks/semaphore.js'
export type { Jsonified } from './primitives/once/jsonified.js'
export { NotDoneError } from './primitives/once/not-done.js'
export type { OnceOptions } from './primitives/once/once.js'
export { NoResultError } from './primitives/once/stored-result.js'
export { RetriesExhaustedError } from './primitives/retry.js'
export type { Schedule, ScheduleOptions } from './primitives/schedules/schedule.js'
export type { ScheduledRun } from './primitives/schedules/scheduled-job.js'
export type { ClaimInfo, InterventionInfo, NameInfo, NodeInfo, ReserveInfo } from './reading/info.js'
export type { ClaimList } from './reading/reads.js'
export type { Subscriber } from './reading/subscribe.js'
export type { ChangeEvent, StateEvent, WatchEvent, WatchOptions } from './reading/watch.js'
export type { TroubleReport } from './reports/report.js'
export type { CloseOptions } from './shutdown/close-options.js'
export { releaseOnShutdown } from './shutdown/release-on-shutdown.js'
export type { Duration } from './time/durations.js'
export type { AcquireEvent } from './work/acquire-listeners.js'
export { type CronTaskOptions, cronTask } from './work/cron-task.js'
export { type RunLockedOptions, runLocked } from './work/run-locked.js'
