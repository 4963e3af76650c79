import { FENCE_BYTES_MAX } from '../fence.js'
import { INSTALL_SQL } from './generated.js'

/** `mysql` includes MariaDB. */
export type DialectName = 'postgres' | 'mysql' | 'sqlite'

interface TransactionFacts {
  /** The server ends the transaction if it is idle for this long. */
  readonly idleMs: number
  /** False if the transaction contains only the guard's statements. */
  readonly hasWork: boolean
  readonly keepsConnection: boolean
  /** False for a user's driver. The gate then sees only the calls on the transaction object. */
  readonly isGated: boolean
}

export interface TransactionFrame {
  readonly before: readonly string[]
  /**
   * A statement that fails with the code `ended` if the transaction has ended unnoticed by the gate. It runs
   * at most once.
   */
  readonly probe?: { readonly sql: string; readonly ended: string }
  /**
   * If set, the guard ends the transaction itself, between `before` and `after`, so that it can restore the
   * connection's settings before the library releases it. The library's own commit then has no effect.
   */
  readonly ownEnd?: { readonly before: readonly string[]; readonly after: readonly string[] }
}

export interface Dialect {
  /** If this statement succeeds, there is nothing to install. */
  readonly findTable?: string
  install(tablePerSchema: boolean): readonly string[]
  /** The isolation level for the guard's own transactions, if they need a specific one. */
  readonly ownIsolation?: 'read committed'
  /**
   * Returns a string literal for these UTF-8 bytes. Hex needs no escaping, and avoids each library's
   * placeholder syntax.
   */
  text(hex: string): string
  /** Returns the clause that makes an insert keep the greater token. */
  keepGreater(token: number): string
  /** The clause that makes a select read the newest rows, and lock them until the transaction ends. */
  readonly lockRows: string
  /** The hint after the table name that keeps a select from locking other rows. */
  readonly indexHint?: string
  frame(facts: TransactionFacts): TransactionFrame
  /**
   * True if an error, such as a deadlock, can end the transaction and leave the connection in autocommit
   * mode.
   */
  readonly endsOnError: boolean
  /** The codes of errors after which a transaction can be repeated. */
  readonly conflict: RegExp
}

const table = (nameType: string): string =>
  `create table if not exists lockkeeper_fences (name ${nameType} primary key, token bigint not null)`

const FIND_TABLE = 'select token from lockkeeper_fences where 1 = 0'

const onConflict = (token: number): string =>
  `on conflict (name) do update set token = ${token} where lockkeeper_fences.token < ${token}`

export const DIALECTS: Readonly<Record<DialectName, Dialect>> = {
  postgres: {
    install: (tablePerSchema) => [
      ...(tablePerSchema ? ['set local lockkeeper.table_per_schema = on'] : []),
      INSTALL_SQL,
    ],
    // At a higher level, a snapshot could hide a newly created table, and storing a token could make other
    // locks' transactions fail.
    ownIsolation: 'read committed',
    text: (hex) => `convert_from(decode('${hex}', 'hex'), 'UTF8')`,
    keepGreater: onConflict,
    lockRows: 'for share',
    frame: ({ idleMs, hasWork, isGated }) => ({
      before: [`set local idle_in_transaction_session_timeout = ${idleMs}`],
      ...(hasWork && !isGated && { probe: { sql: 'savepoint lockkeeper', ended: '25P01' } }),
    }),
    endsOnError: false,
    // serialization_failure, deadlock_detected, and Prisma's code for both
    conflict: /^(40001|40P01|P2034)$/,
  },
  mysql: {
    findTable: FIND_TABLE,
    // The column is binary, because a text column would ignore case and trailing spaces.
    install: () => [`${table(`varbinary(${FENCE_BYTES_MAX})`)} engine = InnoDB`],
    text: (hex) => `x'${hex}'`,
    keepGreater: (token) => `on duplicate key update token = greatest(token, ${token})`,
    lockRows: 'lock in share mode',
    indexHint: 'force index (primary)',
    frame: mysqlFrame,
    endsOnError: true,
    // ER_LOCK_DEADLOCK, ER_CHECKREAD, and Prisma's code
    conflict: /^(1213|1020|P2034)$/,
  },
  sqlite: {
    findTable: FIND_TABLE,
    install: () => [table('text')],
    text: (hex) => `cast(x'${hex}' as text)`,
    keepGreater: onConflict,
    // SQLite needs no row locks: it has one writer at a time, and a transaction that read an older state
    // cannot write.
    lockRows: '',
    frame: () => ({ before: [] }),
    endsOnError: false,
    // node:sqlite reports the message of SQLITE_BUSY instead of its name.
    conflict: /^(SQLITE_BUSY.*|database is locked)$/,
  },
}

/**
 * Turns autocommit off during the work. Otherwise the statements queued behind a deadlock would each commit
 * unchecked. With it off, they begin a new transaction, which lacks the savepoint and is rolled back.
 *
 * This requires `keepsConnection`: a connection returned to the pool without autocommit would lose its next
 * user's writes.
 */
function mysqlFrame({ idleMs, hasWork, keepsConnection, isGated }: TransactionFacts): TransactionFrame {
  const confines = hasWork && keepsConnection
  const settings = Object.entries({
    wait_timeout: Math.ceil(idleMs / 1000),
    ...(confines && { autocommit: 0 }),
  })
  const apply = `set ${settings.map(([name, value]) => `@lockkeeper_${name} = @@${name}, ${name} = ${value}`).join()}`
  const restore = `set ${settings.map(([name]) => `${name} = @lockkeeper_${name}`).join()}`
  if (!confines) return { before: [apply], ownEnd: { before: [], after: [restore] } }
  return {
    before: [apply, 'savepoint lockkeeper'],
    probe: { sql: 'release savepoint lockkeeper', ended: '1305' },
    // A user's driver can still send statements after the work has ended. Make them fail, by leaving the
    // library a read-only transaction.
    ownEnd: isGated
      ? { before: [], after: [restore] }
      : {
          before: ['set session transaction read only'],
          after: [restore, 'commit and chain', 'set session transaction read write'],
        },
  }
}

export function isConflict(dialect: Dialect, error: unknown): boolean {
  return codesOf(error).some((code) => dialect.conflict.test(code))
}

/**
 * True if PostgreSQL or MySQL reports that the server is read-only, as an old primary is after a failover.
 */
export function isReadOnly(error: unknown): boolean {
  return codesOf(error).some((code) => /^(25006|1290|1792|1836)$/.test(code))
}

/** True for PostgreSQL's `feature_not_supported`, with which a standby refuses the level `serializable`. */
export function isUnsupported(error: unknown): boolean {
  return codesOf(error).includes('0A000')
}

/** True if the database refused a commit, because of a conflict or a deferred constraint or trigger. */
export function isRefusedCommit(dialect: Dialect, error: unknown): boolean {
  const refusal = /^((22|23|P0)[0-9A-Z]{3}|SQLITE_CONSTRAINT.*|constraint failed)$/
  return isConflict(dialect, error) || codesOf(error).some((code) => refusal.test(code))
}

const CODE_FIELDS = ['code', 'errno', 'errstr', 'originalCode']
const CAUSE_FIELDS = ['cause', 'meta', 'driverAdapterError']

/** Returns the codes of an error and of its causes, because ORMs wrap database errors. */
export function codesOf(error: unknown, depth = 5): string[] {
  if (typeof error !== 'object' || error === null || depth === 0) return []
  return [
    ...CODE_FIELDS.map((field) => String(Reflect.get(error, field))),
    ...CAUSE_FIELDS.flatMap((field) => codesOf(Reflect.get(error, field), depth - 1)),
  ]
}
