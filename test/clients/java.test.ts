import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DatabaseServer, NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { fullTest } from '../support/full-run.js'
import { CounterDatabase } from './counters.js'
import { JUNIT, runModule } from './java-stacks.js'
import { ProxiedNode } from './proxied-node.js'
import { buildJava, JAVA_OPTIONS, NEWEST_POSTGRES, NO_TOOLS, pathWithCommand, shell } from './tools.js'

/** With these options, a test can throw an error in another thread. */
const DEBUGGER =
  '-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,quiet=y,address=127.0.0.1:0 -Djdk.attach.allowAttachSelf=true'

describe('the tests of what is special to Java', { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase({ hasPooler: true })
  async function runJUnit(filter = '--exclude-tag newest-postgres', url = counters.url): Promise<void> {
    await buildJava()
    const script = `
      lockkeeper user set guest --role admin
      GUEST_TOKEN=$(lockkeeper token create guest) java ${DEBUGGER} '${JAVA_OPTIONS.join("' '")}' ${JUNIT} guest --details=summary ${filter}`
    console.log(
      await shell(script, {
        LOCKKEEPER_ADDRESSES: node.address,
        DATABASE_URL: url,
        POOLER_URL: counters.poolerUrl,
        PATH: pathWithCommand(),
      }),
    )
  }

  it('a module takes a lock with the client', async () => {
    await buildJava()
    const script = 'java -XX:TieredStopAtLevel=1 --module-path "$modules" --module shop/shop.Ship'
    assert.equal(await runModule(script, node.address), 'has a token: true\n')
  })
  fullTest('a jlink image does so', async () => {
    await buildJava()
    const script = `
      jlink --module-path "$modules" --add-modules shop --output image
      image/bin/java --module shop/shop.Ship 2>&1`
    assert.equal(await runModule(script, node.address), 'has a token: true\n')
  })
  fullTest('it does so without sun.misc.Unsafe', async () => {
    await buildJava()
    const script = `
      java --sun-misc-unsafe-memory-access=deny --module-path "$modules" --limit-modules shop --module shop/shop.Ship 2>&1
      java --sun-misc-unsafe-memory-access=deny --class-path "$modules" shop.Ship 2>&1`
    assert.equal(await runModule(script, node.address), 'has a token: true\n'.repeat(2))
  })
  it('pass', () => runJUnit())
  fullTest('pass where they need the newest PostgreSQL', async () => {
    await using server = await DatabaseServer.postgres(NEWEST_POSTGRES)
    await runJUnit('--include-tag newest-postgres', `${server.url}?sslmode=disable`)
  })
})
