import { describe } from 'node:test'
import { sqlGuardContract } from '../suites/sql-guard.js'
import { DatabaseServer, NO_PGBOUNCER, NO_POSTGRES } from './database-server.js'

describe('a guard for PostgreSQL', { skip: NO_POSTGRES }, () =>
  sqlGuardContract(DatabaseServer.postgres, ['pg', 'Knex', 'Drizzle', 'Prisma', 'TypeORM']),
)

describe('a guard for PgBouncer in transaction mode', { skip: NO_PGBOUNCER }, () =>
  sqlGuardContract(DatabaseServer.pgbouncer, ['pg']),
)
