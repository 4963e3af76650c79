import { AsyncLocalStorage } from 'node:async_hooks'
import { RefusedError } from '../../errors.js'
import { behindGate } from './behind-gate.js'
import { close, type OrmGuardOptions, ormGuard, type PooledConnection, thenRelease } from './orm-guard.js'
import type { IsolationLevel, TransactionWork } from './sql-driver.js'
import type { SqlGuard } from './sql-guard.js'

/** What the guard uses of a `QueryRunner` of TypeORM, which asks `connect()` for the connection of each statement. */
interface QueryRunner {
  connect(): Promise<PooledConnection>
  release(): Promise<void>
  startTransaction(...args: unknown[]): Promise<void>
  readonly manager: unknown
  readonly isReleased: boolean
  readonly dataSource?: { readonly subscribers?: readonly unknown[] }
  readonly broadcaster: { broadcast(event: string, ...args: unknown[]): Promise<void> }
}

/** Has the runner whose subscribers are being notified of the end of its transaction. */
const notifying = new AsyncLocalStorage<QueryRunner>()

/** The statements of these subscribers are not part of the work. They run after it, as they do without a guard. */
function exemptSubscribers(runner: QueryRunner): void {
  if (runner.dataSource?.subscribers?.length === 0) return
  const broadcast = runner.broadcaster.broadcast.bind(runner.broadcaster)
  runner.broadcaster.broadcast = (event, ...args) =>
    /Transaction(Commit|Rollback)$/.test(event)
      ? notifying.run(runner, broadcast, event, ...args)
      : broadcast(event, ...args)
}

/** Is true while a guard has called `transaction()`, which the application may have replaced. */
const starting = new AsyncLocalStorage<boolean>()
const watchedSources = new WeakSet<object>()

/**
 * After a timeout, TypeORM returns a connection to its pool although its `begin` is still in progress. So the runners that this source
 * makes for a guard close their connection if their transaction fails to start.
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
        // The savepoint of a nested transaction may fail without harm.
        runner.startTransaction = start
      }
    }
    return runner
  }
}

/** From now on, only the guard releases the runner. */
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
        // The application's own `transaction()` may try again.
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
