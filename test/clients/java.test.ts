// runner: soak
import { describe, it } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { soakTest } from '../support/soak.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import { buildJava, JAVA_OPTIONS, NEWEST_JAVA, NO_TOOLS, pathWithCommand, shell } from './tools.js'

const JUNIT =
  'org.junit.platform.console.ConsoleLauncher execute --select-package guest --fail-if-no-tests --disable-banner --disable-ansi-colors'

describe('the tests of what is special to Java', { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase({ hasPooler: true })
  async function runJUnit(java: string): Promise<void> {
    await buildJava()
    const script = `
      lockkeeper user set guest --role admin
      GUEST_TOKEN=$(lockkeeper token create guest) '${[java, ...JAVA_OPTIONS].join("' '")}' ${JUNIT}`
    console.log(
      await shell(script, {
        LOCKKEEPER_ADDRESSES: node.address,
        DATABASE_URL: counters.url,
        POOLER_URL: counters.poolerUrl,
        PATH: pathWithCommand(),
      }),
    )
  }

  it('pass', () => runJUnit('java'))
  soakTest('pass in the newest Java, with virtual threads', () => runJUnit(NEWEST_JAVA))
})
