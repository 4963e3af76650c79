import { endedEarly } from './checked-transaction.js'
import { codesOf, DIALECTS, isConflict } from './dialects.js'
import type { GatedDriver, IsolationLevel, TransactionWork } from './sql-driver.js'
import type { StatementGate } from './statement-gate.js'

const LEVELS = {
  'read committed': 'ReadCommitted',
  'repeatable read': 'RepeatableRead',
  serializable: 'Serializable',
} as const

export interface PrismaTransaction {
  $queryRawUnsafe(sql: string): PromiseLike<unknown>
}

/** The part of a `PrismaClient` that the guard uses, besides `$extends`. */
export interface PrismaInstance<Transaction> {
  $transaction(
    work: TransactionWork<Transaction>,
    config?: { isolationLevel: (typeof LEVELS)[IsolationLevel] },
  ): Promise<unknown>
}

interface PrismaOperation {
  readonly model?: string
  readonly args: unknown
  query(args: unknown): PromiseLike<unknown>
}

/**
 * Inside a transaction, MySQL refuses this statement with ER_CANT_CHANGE_TX_CHARACTERISTICS. Outside, it has
 * no effect.
 */
const PROBE = { sql: 'set transaction read write', open: '1568' }

/**
 * Prisma hides its connection, so the gate is a client extension, which every operation passes when it is
 * awaited.
 */
export function prismaDriver<Transaction extends PrismaTransaction>(
  prisma: PrismaInstance<Transaction>,
): Omit<GatedDriver<Transaction>, 'dialect'> {
  return {
    query: (transaction, sql) => transaction.$queryRawUnsafe(sql),
    gatedTransaction(gate, work, isolation) {
      let current: Transaction
      const query = { $allOperations: oneAtATime(gate, () => current) }
      const extended = (prisma as unknown as { $extends(extension: object): typeof prisma }).$extends({
        query,
      })
      const begun = (transaction: Transaction): Promise<unknown> => {
        current = transaction
        return work(transaction)
      }
      return extended.$transaction(begun, isolation && { isolationLevel: LEVELS[isolation] })
    },
  }
}

/**
 * Runs Prisma operations one at a time, and only while the transaction is open. So nothing autocommits after
 * a MySQL deadlock, and no statement of an operation follows the token check. Autocommit cannot just be
 * turned off, because after a timeout Prisma would pool the connection in that state.
 */
function oneAtATime(
  gate: StatementGate,
  current: () => PrismaTransaction,
): (operation: PrismaOperation) => unknown {
  const dialect = DIALECTS[gate.dialect]
  let last: Promise<unknown> = Promise.resolve()
  let isProbing = false
  const failIfEnded = async (cause?: unknown): Promise<void> => {
    if (!dialect.endsOnError) return
    if (isConflict(dialect, cause) || codesOf(cause).includes('P2028')) return void gate.fail(cause)
    isProbing = true
    const codes = await Promise.resolve(current().$queryRawUnsafe(PROBE.sql)).then(() => undefined, codesOf)
    isProbing = false
    if (!codes?.includes(PROBE.open))
      gate.fail(codes === undefined ? endedEarly(cause) : (cause ?? endedEarly()))
  }
  return async ({ model, args, query }) => {
    const sql = model === undefined ? textOf(args) : undefined
    if (isProbing && sql === PROBE.sql) return await query(args)
    gate.admit(sql)
    const isOwn = gate.isOwn(sql)
    const done = last.then(async () => {
      if (isOwn) return await query(args)
      if (gate.failure !== undefined) throw gate.failure.error
      const result = await Promise.resolve(query(args)).catch(async (error) => {
        await failIfEnded(error)
        throw error
      })
      if (gate.hasPassedOpaque && sql !== undefined) await failIfEnded()
      return result
    })
    last = done.catch(() => undefined)
    return await done
  }
}

/** Returns the SQL of a raw query, whose arguments are either text and values, or a tagged template. */
function textOf(args: unknown): string | undefined {
  const text = Array.isArray(args) ? args[0] : Object(args).sql
  return typeof text === 'string' ? text : undefined
}
