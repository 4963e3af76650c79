import type { DialectName } from './dialects.js'
import type { StatementGate } from './statement-gate.js'

export const ISOLATION_LEVELS = ['read committed', 'repeatable read', 'serializable'] as const
export type IsolationLevel = (typeof ISOLATION_LEVELS)[number]

export type TransactionWork<Transaction> = (transaction: Transaction) => Promise<unknown>

/** What a guard needs from a database library. */
export interface SqlDriver<Transaction> {
  readonly dialect: DialectName
  /**
   * True if the connection never returns to its pool before `work` has ended, not even after a timeout or a
   * rollback. With MySQL, the guard then turns autocommit off during the work.
   */
  readonly keepsConnection?: boolean
  /** Commits if `work` resolves, and rolls back if it rejects. */
  transaction(
    work: (transaction: Transaction) => Promise<unknown>,
    isolation: IsolationLevel | undefined,
  ): PromiseLike<unknown>
  /** Runs one statement without parameters. For a select, resolves with an array of objects. */
  query(transaction: Transaction, sql: string): PromiseLike<unknown>
}

/** A driver that puts the gate between its library and the connection, so that every statement passes it. */
export interface GatedDriver<Transaction> extends Omit<SqlDriver<Transaction>, 'transaction'> {
  gatedTransaction(
    gate: StatementGate,
    work: TransactionWork<Transaction>,
    isolation: IsolationLevel | undefined,
  ): PromiseLike<unknown>
}
