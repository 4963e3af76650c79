import { FENCE_BYTES_MAX, type Fence } from '../fence.js'
import type { RunStatement } from './checked-transaction.js'

export interface MysqlServer {
  /**
   * True if MariaDB can refuse to change a row that is newer than the snapshot, as it does by default from
   * version 11.6.
   */
  readonly hasSnapshotIsolation: boolean
  readonly isGalera: boolean
}

export async function describeMysql(run: RunStatement): Promise<MysqlServer> {
  const has = async (condition: string): Promise<boolean> =>
    Object(await run(`show variables where ${condition}`)).length > 0
  return {
    hasSnapshotIsolation: await has("variable_name = 'innodb_snapshot_isolation'"),
    isGalera: await has("variable_name = 'wsrep_provider' and value not in ('', 'none')"),
  }
}

/**
 * Returns the statement that increments each fence's transaction counter, the row named after the fence plus
 * a tab. Galera detects a holder on another node only if both change the same row.
 *
 * Unlike the procedure in clients/sql/mysql.sql, the guard does not compare the counter with its snapshot, so
 * one holder's parallel transactions can all commit.
 */
export function countTransaction(fences: readonly Fence[], server: MysqlServer): string {
  const rows = fences.map(({ name }) => {
    const stem = Buffer.from(name).subarray(0, FENCE_BYTES_MAX - 1)
    return `(x'${stem.toString('hex')}09', unix_timestamp() * 1000000)`
  })
  const sql = `insert into lockkeeper_fences (name, token) values ${rows.join()} on duplicate key update token = token + 1`
  return server.hasSnapshotIsolation ? `set statement innodb_snapshot_isolation = off for ${sql}` : sql
}
