import { FENCE_BYTES_MAX } from '../fence.js'

/** `mysql` includes MariaDB. */
export type DialectName = 'postgres' | 'mysql' | 'sqlite'

interface OpenTransaction {
  run(sql: string): PromiseLike<unknown>
  /** The server ends the transaction if it is idle for this long. */
  readonly idleMs: number
  /** See `SqlDriver`. */
  readonly keepsConnection: boolean
}

/** What differs between databases. */
export interface Dialect {
  /** The statements that create the table. */
  readonly install: readonly string[]
  /** A literal for the text with these UTF-8 bytes. Each library has its own placeholders; hex works with all, and needs no escaping. */
  text(hex: string): string
  /** Follows an insert: the greater token stays. */
  keepGreater(token: number): string
  /** Follows a select: the rows are the newest, and nobody can change them until the transaction ends. */
  readonly lockRows: string
  /** Runs `work`, which is the whole of an open transaction, with the settings that a guard needs. */
  withSettings<T>(transaction: OpenTransaction, work: () => Promise<T>): Promise<T>
  /** The codes of errors after which a transaction can be repeated. */
  readonly conflict: RegExp
}

const table = (nameType: string): string =>
  `create table if not exists lockkeeper_fences (name ${nameType} primary key, token bigint not null)`

const onConflict = (token: number): string =>
  `on conflict (name) do update set token = ${token} where lockkeeper_fences.token < ${token}`

export const DIALECTS: Readonly<Record<DialectName, Dialect>> = {
  postgres: {
    // "if not exists" fails when two processes create the table at the same time.
    install: ["select 1 from pg_advisory_xact_lock(hashtext('lockkeeper_fences'))", table('text')],
    text: (hex) => `convert_from(decode('${hex}', 'hex'), 'UTF8')`,
    keepGreater: onConflict,
    lockRows: 'for share',
    async withSettings({ run, idleMs }, work) {
      await run(`set local idle_in_transaction_session_timeout = ${idleMs}`)
      return await work()
    },
    // serialization_failure, deadlock_detected, and Prisma's code for both
    conflict: /^(40001|40P01|P2034)$/,
  },
  mysql: {
    // A text column would ignore case and trailing spaces.
    install: [`${table(`varbinary(${FENCE_BYTES_MAX})`)} engine = InnoDB`],
    text: (hex) => `x'${hex}'`,
    keepGreater: (token) => `on duplicate key update token = greatest(token, ${token})`,
    lockRows: 'lock in share mode',
    // The settings belong to the connection. They must last until the transaction ends, and be restored before the library returns the
    // connection to its pool. So the transaction ends here, and the library's own commit has no effect.
    async withSettings({ run, idleMs, keepsConnection }, work) {
      const settings = Object.entries({
        wait_timeout: Math.ceil(idleMs / 1000),
        // A deadlock ends the transaction, and autocommit would commit the statements queued behind it, unchecked. But a connection that
        // returned to its pool without autocommit would lose the writes of its next user.
        ...(keepsConnection && { autocommit: 0 }),
      })
      const changes = settings.map(([name, value]) => `@lockkeeper_${name} = @@${name}, ${name} = ${value}`)
      await run(`set ${changes.join()}`)
      // These fail if the connection is no longer ours, which must not hide the outcome.
      const cleanUp = (sql: string) => run(sql).then(undefined, () => undefined)
      try {
        const result = await work()
        await run('commit')
        return result
      } catch (error) {
        await cleanUp('rollback')
        throw error
      } finally {
        await cleanUp(`set ${settings.map(([name]) => `${name} = @lockkeeper_${name}`).join()}`)
      }
    },
    // ER_LOCK_DEADLOCK, ER_CHECKREAD, and Prisma's code
    conflict: /^(1213|1020|P2034)$/,
  },
  sqlite: {
    install: [table('text')],
    text: (hex) => `cast(x'${hex}' as text)`,
    keepGreater: onConflict,
    // There is one writer at a time, and a transaction that has read an older state can't write.
    lockRows: '',
    withSettings: (_transaction, work) => work(),
    // node:sqlite has the text of SQLITE_BUSY instead of its name.
    conflict: /^(SQLITE_BUSY.*|database is locked)$/,
  },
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
