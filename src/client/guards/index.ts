/**
 * Guards make a resource refuse the late write of an earlier holder, or a duplicate request. See
 * docs/use/fencing.md.
 */
export {
  type BullmqJob,
  type BullmqOptions,
  bullmqProcessor,
  type ConsumeOptions,
  consumeOnce,
} from './consumers.js'
export { type FencedClaim, type FenceStore, StaleTokenError } from './fence.js'
export { RedisGuard, type RedisGuardOptions } from './redis.js'
export type { SendToRedis } from './redis-keys.js'
export { fastifyHook } from './services/fastify.js'
export { claimOf, type FencingOptions, fencingHeaders } from './services/fence-check.js'
export { type FencedMessage, fencingInterceptor, type GrpcFencingOptions } from './services/grpc-fencing.js'
export type { HandlerLimits } from './services/handler-run.js'
export { fencedFetch, fencingMiddleware } from './services/http-fencing.js'
export { trackHandler } from './services/http-handler.js'
export { allowRetry, type IdempotencyOptions, idempotencyMiddleware } from './services/idempotency.js'
export type { Middleware, MiddlewareRequest } from './services/middleware.js'
export type { DialectName } from './sql/dialects.js'
export {
  type MysqlConnection,
  mysqlGuard,
  type PostgresClient,
  type PostgresPool,
  postgresGuard,
  type SqliteDatabase,
  sqliteGuard,
} from './sql/drivers.js'
export { knexGuard } from './sql/knex.js'
export type { OrmGuardOptions } from './sql/orm-guard.js'
export { drizzleGuard, prismaGuard } from './sql/orms.js'
export type { IsolationLevel, SqlDriver } from './sql/sql-driver.js'
export { SqlGuard, type SqlGuardOptions } from './sql/sql-guard.js'
export { typeormGuard } from './sql/typeorm.js'
