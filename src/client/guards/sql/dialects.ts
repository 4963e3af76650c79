import { FENCE_BYTES_MAX } from '../fence.js'
import { INSTALL_SQL } from './generated.js'

/** `mysql` includes MariaDB. */
export type DialectName = 'postgres' | 'mysql' | 'sqlite'

/** What a guard knows of one transaction. */
interface TransactionFacts {
  /** The server ends the transaction if it is idle for this long. */
  readonly idleMs: number
  /** False if it has only the statements of the guard. */
  readonly hasWork: boolean
  /** See `SqlDriver`. */
  readonly keepsConnection: boolean
  /** False for a driver of the user. The gate then sees only the calls on the transaction itself. */
  readonly isGated: boolean
}

/** The statements around the work of a transaction. */
export interface TransactionFrame {
  readonly before: readonly string[]
  /** Given if the transaction can end without the gate's notice. The statement then fails with the code `ended`. It runs at most once. */
  readonly probe?: { readonly sql: string; readonly ended: string }
  /**
   * Given if settings belong to the connection. They must last until the transaction ends, and be restored before the library returns the
   * connection to its pool. So the guard ends the transaction between these statements, and the library's own commit has no effect.
   */
  readonly ownEnd?: { readonly before: readonly string[]; readonly after: readonly string[] }
}

/** What differs between databases. */
export interface Dialect {
  /** If this statement succeeds, there is nothing to install. */
  readonly findTable?: string
  /** The statements that create the table. */
  install(tablePerSchema: boolean): readonly string[]
  /** Given if the transactions without work need this level. */
  readonly ownIsolation?: 'read committed'
  /** A literal for the text with these UTF-8 bytes. Each library has its own placeholders; hex works with all, and needs no escaping. */
  text(hex: string): string
  /** Follows an insert: the greater token stays. */
  keepGreater(token: number): string
  /** Follows a select: the rows are the newest, and nobody can change them until the transaction ends. */
  readonly lockRows: string
  /** Follows the name of the table in a select, which then locks no other rows. */
  readonly indexHint?: string
  frame(facts: TransactionFacts): TransactionFrame
  /** True if an error, such as a deadlock, can end the transaction and leave the connection in autocommit mode. */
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
    // A snapshot would hide a table that another process has just created. And if the storing of a token were serializable, it would make
    // the transactions of other locks fail.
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
    // A text column would ignore case and trailing spaces.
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
    // There is one writer at a time, and a transaction that has read an older state can't write.
    lockRows: '',
    frame: () => ({ before: [] }),
    endsOnError: false,
    // node:sqlite has the text of SQLITE_BUSY instead of its name.
    conflict: /^(SQLITE_BUSY.*|database is locked)$/,
  },
}

/**
 * A deadlock ends the transaction, and autocommit would commit the statements queued behind it. Without autocommit they begin a new one, which
 * lacks the savepoint and is rolled back. But a connection that returned to its pool like that would lose the writes of its next user.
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
    // Without a gate, late statements still arrive. They find the session read-only, and then a read-only transaction that the library ends.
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

/** True if the server takes no writes, as an old primary after a failover. These are the codes of PostgreSQL and of MySQL. */
export function isReadOnly(error: unknown): boolean {
  return codesOf(error).some((code) => /^(25006|1290|1792|1836)$/.test(code))
}

/** PostgreSQL has this code for any feature that it lacks. A standby refuses the level `serializable` with it. */
export function isUnsupported(error: unknown): boolean {
  return codesOf(error).includes('0A000')
}

/** True if the database has replied to a commit by refusing it: after a conflict, or because of a deferred constraint or trigger. */
export function isRefusedCommit(dialect: Dialect, error: unknown): boolean {
  const refusal = /^((22|23|P0)[0-9A-Z]{3}|SQLITE_CONSTRAINT.*|constraint failed)$/
  return isConflict(dialect, error) || codesOf(error).some((code) => refusal.test(code))
}

const CODE_FIELDS = ['code', 'errno', 'errstr', 'originalCode']
const CAUSE_FIELDS = ['cause', 'meta', 'driverAdapterError']

/** The codes of an error and of its causes: ORMs wrap the error of the database. */
export function codesOf(error: unknown, depth = 5): string[] {
  if (typeof error !== 'object' || error === null || depth === 0) return []
  return [
    ...CODE_FIELDS.map((field) => String(Reflect.get(error, field))),
    ...CAUSE_FIELDS.flatMap((field) => codesOf(Reflect.get(error, field), depth - 1)),
  ]
}
