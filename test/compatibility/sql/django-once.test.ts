import assert from 'node:assert/strict'
import { it } from 'node:test'
import { CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { NO_TOOLS } from '../../clients/tools.js'
import { Program } from '../../support/harness/program.js'
import { MYSQL_ENGINES, SqlSession, STEP_MS_MAX } from './databases.js'

const SCHEMA = `create table orders (n int);
  create function add_order() returns int deterministic begin insert into orders values (1); return 1; end;
  create procedure count_up() update orders set n = n + 1;
  create procedure count_orders() select count(*) into @count from orders`

/** What the next caller finds after a rollback. A name alone is a procedure for `callproc`. */
const FOUND = {
  'select * from orders group by n order by rand()': 'stored',
  'WITH recent AS (SELECT n FROM orders) SELECT * FROM recent FOR\n  UPDATE': 'stored',
  "with old as (select 'soft delete' a) select * from old -- update later": 'stored',
  'explain select 1': 'stored',
  count_orders: 'stored',
  'update orders set n = 1': 'unknown',
  'select add_order()': 'unknown',
  'with one as (select 1) select add_order() from one': 'unknown',
  count_up: 'unknown',
}
/** MariaDB does not have this form. */
const FOUND_IN_MYSQL = {
  'with old as (select 0 n) update orders join old using (n) set orders.n = 1': 'unknown',
  'with old as (select 0 n) delete from orders where n in (select n from old)': 'unknown',
}

for (const engine of MYSQL_ENGINES)
  it(`Django keeps the result of once after a rollback in ${engine.title} only if the work has written nothing`, {
    skip: engine.skip || NO_TOOLS,
  }, async () => {
    await using server = await engine.start()
    await using cluster = await LocalCluster.start({ nodes: 1 })
    const session = await SqlSession.open(server.url)
    await session.run(SCHEMA).finally(session.close)
    const expected = { ...FOUND, ...(engine.title === 'MySQL' && FOUND_IN_MYSQL) }
    const statements = Object.keys(expected)
    await using program = new Program(
      'python',
      ['test/compatibility/sql/programs/once_in_django.py', server.url, ...statements],
      { env: { ...CLIENTS_ENVIRONMENT, LOCKKEEPER_ADDRESSES: cluster.addresses } },
    )
    const { code, stdout, stderr } = await program.ended(STEP_MS_MAX)
    assert.equal(code, 0, stderr)
    const lines = stdout.split('\n')
    assert.deepEqual(Object.fromEntries(statements.map((each, k) => [each, lines[k]])), expected)
  })
