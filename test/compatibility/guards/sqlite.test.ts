import { describe } from 'node:test'
import { sqlGuardContract } from '../../support/suites/sql-guard.js'
import { DatabaseServer } from './database-server.js'

describe('a guard for SQLite', () => void sqlGuardContract(DatabaseServer.sqlite, ['libsql']))
