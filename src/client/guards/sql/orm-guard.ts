import { RefusedError } from '../../errors.js'
import type { GatedDriver } from './sql-driver.js'
import { assertOneOf, SqlGuard, type SqlGuardOptions } from './sql-guard.js'
import type { StatementGate } from './statement-gate.js'

export interface OrmGuardOptions extends SqlGuardOptions {
  /** `mysql` includes MariaDB. */
  readonly dialect: 'postgres' | 'mysql'
}

export interface PooledConnection {
  release(): void
  end(): unknown
  destroy?(): void
}

/**
 * Runs an ORM's transaction, and then releases its connection. The connection is reused only if the server
 * has confirmed the commit or rollback, because TypeORM may have ended only a nested transaction.
 */
export async function thenRelease(
  gate: StatementGate,
  transaction: () => PromiseLike<unknown>,
  release: (isReusable: boolean) => unknown,
): Promise<void> {
  try {
    await transaction()
    if (gate.sentEnding !== 'commit')
      throw new RefusedError(
        'INVALID',
        'the library did not commit; await nested transactions inside guard.transaction()',
      )
  } finally {
    gate.allow(undefined)
    gate.isCommitUnsent = gate.sentEnding !== 'commit'
    await release(gate.hasEnded && !gate.isDirty)
  }
}

/** Closes the connection, so that the server rolls back and the pool drops it. */
export function close(connection: PooledConnection): unknown {
  return connection.destroy === undefined ? connection.end() : connection.destroy()
}

export function ormGuard<Transaction>(
  options: OrmGuardOptions,
  driver: Omit<GatedDriver<Transaction>, 'dialect'>,
): SqlGuard<Transaction> {
  assertOneOf('dialect', options?.dialect, ['postgres', 'mysql'])
  const { dialect, ...rest } = options
  return new SqlGuard({ ...driver, dialect }, rest)
}

/** Extracts the rows from a `pg` or `mysql2` result, which Knex and Drizzle return unchanged. */
export function rowsOf(result: unknown, { dialect }: OrmGuardOptions): unknown {
  return dialect === 'mysql' ? (result as unknown[])[0] : (result as { rows: unknown }).rows
}
