import { AsyncLocalStorage } from 'node:async_hooks'
import { RefusedError } from '../../errors.js'
import { behindGate } from './behind-gate.js'
import { close, type OrmGuardOptions, ormGuard, type PooledConnection, thenRelease } from './orm-guard.js'
import type { IsolationLevel, TransactionWork } from './sql-driver.js'
import type { SqlGuard } from './sql-guard.js'

/**
 * The part of a TypeORM `QueryRunner` that the guard uses. The runner calls `connect()` for each statement.
 */
interface QueryRunner {
  connect(): Promise<PooledConnection>
  release(): Promise<void>
  startTransaction(...args: unknown[]): Promise<void>
  readonly manager: unknown
  readonly isReleased: boolean
  readonly dataSource?: { readonly subscribers?: readonly unknown[] }
  readonly broadcaster: { broadcast(event: string, ...args: unknown[]): Promise<void> }
}

/** Holds the runner whose subscribers are being notified of its commit or rollback. */
const notifying = new AsyncLocalStorage<QueryRunner>()

/**
 * Lets the subscribers of commit and rollback events bypass the gate. Their statements run after the work, as
 * without a guard.
 */
function exemptSubscribers(runner: QueryRunner): void {
  if (runner.dataSource?.subscribers?.length === 0) return
  const broadcast = runner.broadcaster.broadcast.bind(runner.broadcaster)
  runner.broadcaster.broadcast = (event, ...args) =>
    /Transaction(Commit|Rollback)$/.test(event)
      ? notifying.run(runner, broadcast, event, ...args)
      : broadcast(event, ...args)
}

/**
 * Holds true while a guard is starting a transaction through `transaction()`, which the application may have
 * replaced.
 */
const starting = new AsyncLocalStorage<boolean>()
const watchedSources = new WeakSet<object>()

/**
 * Makes the guard's runners close their connection if the transaction fails to start. After a timeout,
 * TypeORM would return it to the pool with `begin` still in progress.
 */
function closeAfterFailedStart(source: { createQueryRunner?(...args: unknown[]): QueryRunner }): void {
  const create = source.createQueryRunner
  if (create === undefined || watchedSources.has(source)) return
  watchedSources.add(source)
  source.createQueryRunner = (...args) => {
    const runner = create.apply(source, args)
    if (!starting.getStore()) return runner
    const start = runner.startTransaction.bind(runner)
    runner.startTransaction = async (...options) => {
      const connection = await runner.connect()
      try {
        await start(...options)
      } catch (error) {
        await close(connection)
        throw error
      } finally {
        // Restore the method, so that a nested transaction that fails to start does not close the connection.
        runner.startTransaction = start
      }
    }
    return runner
  }
}

/** Takes over the runner, so that only the guard can release it. */
async function borrow(
  runner: QueryRunner,
): Promise<{ connection: PooledConnection; release(isReusable: boolean): Promise<void> }> {
  const [connection, releaseReusable] = [await runner.connect(), runner.release.bind(runner)]
  runner.release = async () => undefined
  const release = async (isReusable: boolean): Promise<void> => {
    if (!isReusable) await close(connection)
    await releaseReusable()
  }
  return { connection, release }
}

/** A guard for a `DataSource` of TypeORM. The work gets the `EntityManager` of the transaction. */
export function typeormGuard<Manager extends { query(sql: string): Promise<unknown> }>(
  source: {
    transaction(work: TransactionWork<Manager>): Promise<unknown>
    transaction(level: Uppercase<IsolationLevel>, work: TransactionWork<Manager>): Promise<unknown>
  },
  options: OrmGuardOptions,
): SqlGuard<Manager> {
  if (Object(source).queryRunner !== undefined)
    throw new RefusedError(
      'INVALID',
      'typeormGuard needs a connection for each transaction; pass the DataSource',
    )
  closeAfterFailedStart(Object(source).dataSource ?? Object(source).connection ?? source)
  return ormGuard(options, {
    keepsConnection: true,
    async gatedTransaction(gate, work, isolation) {
      let borrowed: Awaited<ReturnType<typeof borrow>> | undefined
      const begun = async (manager: Manager): Promise<unknown> => {
        const runner: QueryRunner = Object(manager).queryRunner
        // If the application's own `transaction()` is retrying, discard the previous attempt's connection.
        await borrowed?.release(false)
        borrowed = await borrow(runner)
        const { connection } = borrowed
        const view = behindGate(connection, gate)
        runner.connect = async () =>
          notifying.getStore() === runner && !runner.isReleased ? connection : view
        return await starting.run(false, work, manager).finally(() => exemptSubscribers(runner))
      }
      const level = isolation?.toUpperCase() as Uppercase<IsolationLevel> | undefined
      await thenRelease(
        gate,
        () =>
          starting.run(true, () =>
            level === undefined ? source.transaction(begun) : source.transaction(level, begun),
          ),
        (isReusable) => borrowed?.release(isReusable),
      )
    },
    query: (manager, sql) => manager.query(sql),
  })
}
