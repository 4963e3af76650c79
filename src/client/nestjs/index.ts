/** Locks, leaders and schedules as decorators for NestJS. */
export { Elected, type ElectedOptions, Scheduled, type ScheduledOptions } from './jobs.js'
export { InjectKeeper, KEEPER, withKeeper } from './keeper-token.js'
export { Lock, type LockDecoratorOptions } from './lock.js'
export {
  LockkeeperModule,
  type LockkeeperModuleAsyncOptions,
  type LockkeeperModuleOptions,
} from './module.js'
