import assert from 'node:assert/strict'
import { it } from 'node:test'
import { kindOf, statementsOf } from '../../../src/client/guards/sql/statement-kinds.js'

const CASES = {
  postgres: {
    ending: [
      'COMMIT',
      'end work',
      'abort',
      'rollback and chain',
      "prepare transaction 'a'",
      '-- a\ncommit',
      "select '\\'; commit",
      'select 1 as a$b$; commit; select $b$$b$',
      '/* a /* b */ c */ commit',
    ],
    inside: [
      'rollback to a',
      'ROLLBACK WORK TO SAVEPOINT a',
      "select '; commit', e'\\'; commit'",
      'select 1 as "; end"',
      'do $a$ begin null; end $a$',
      'select 1 -- ; commit',
      'create function f() returns int begin atomic select 1; end',
      'create table a (b int)',
      'prepare a as select 1',
      'select case when true then 1 end',
    ],
  },
  mysql: {
    ending: [
      'commit',
      'start transaction',
      'alter table a add b int',
      'create table a (b int)',
      'lock tables a write',
      'set @a = 1, autocommit = 1',
      'set `autocommit`=1',
      'SET @@session.`AUTOCOMMIT` = 1',
      '/*!50000 commit */',
      '# a\ntruncate a',
      'select 1--1; commit',
      "select '\\''; commit",
      "xa start 'a'",
    ],
    inside: [
      '(select 1) union (select 2)',
      'create temporary table a (b int)',
      'drop temporary table a',
      "set @a = 'autocommit'",
      "select '\\'; commit'",
      'select `; commit`',
      'rollback to savepoint a',
      'release savepoint a',
      'with a as (select 1) select * from a;',
      '--\nselect 1',
    ],
    opaque: ['call pay(1)', 'execute a'],
  },
  sqlite: {
    ending: [
      'end transaction',
      'insert into a values (1); rollback',
      'create trigger a after insert on b begin select 1; end; commit',
    ],
    inside: [
      'create trigger a after insert on b begin select 1; select 2; end',
      'select [; commit]',
      'release a',
    ],
  },
} as const

for (const dialect of ['postgres', 'mysql', 'sqlite'] as const)
  it(`tells the statements that end a transaction of ${dialect} from those that only look so`, () => {
    for (const [kind, texts] of Object.entries(CASES[dialect]))
      for (const sql of texts) {
        const kinds = statementsOf(dialect, sql).map((statement) => kindOf(dialect, statement))
        assert.equal(kinds.find((each) => each !== 'inside') ?? 'inside', kind, sql)
      }
  })
