import { describe } from 'node:test'
import { sqlGuardContract } from '../suites/sql-guard.js'
import { DatabaseServer, NO_MARIADB } from './database-server.js'

describe('a guard for MariaDB', { skip: NO_MARIADB }, () =>
  sqlGuardContract(DatabaseServer.mariadb, ['mysql2', 'Knex', 'Drizzle', 'Prisma', 'TypeORM']),
)
