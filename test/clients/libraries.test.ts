// runner: soak
import { describe, it } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { soakTest } from '../support/soak.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import {
  buildJava,
  JAVA_OPTIONS,
  NEWEST_JAVA,
  NO_TOOLS,
  OTHER_PYTHONS,
  pathWithCommand,
  shell,
} from './tools.js'

const PYTEST = 'pytest --quiet --tb=short -p no:cacheprovider python/tests'
const JUNIT =
  'org.junit.platform.console.ConsoleLauncher execute --select-package guest --fail-if-no-tests --disable-banner --disable-ansi-colors'

describe('the tests of what is special to one language', { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase({ hasPooler: true })
  const run = async (script: string) =>
    console.log(
      await shell(script, {
        LOCKKEEPER_ADDRESSES: node.address,
        DATABASE_URL: counters.url,
        POOLER_URL: counters.poolerUrl,
        PATH: pathWithCommand(),
      }),
    )
  async function runJUnit(java: string): Promise<void> {
    await buildJava()
    await run(`
      lockkeeper user set guest --role admin
      GUEST_TOKEN=$(lockkeeper token create guest) '${[java, ...JAVA_OPTIONS].join("' '")}' ${JUNIT}`)
  }

  it('pass in Python', () => run(PYTEST))
  for (const [version, bin] of Object.entries(OTHER_PYTHONS))
    soakTest(`pass in ${version}`, () => run(`'${bin}'${PYTEST}`))
  it('pass in Go, with the race detector', () => run('go -C go test -race -vet=off -count=1 ./...'))
  it('pass in Java', () => runJUnit('java'))
  soakTest('pass in the newest Java, with virtual threads', () => runJUnit(NEWEST_JAVA))
  it('pass for pgx', () => run('go -C go/pgxguard test -vet=off -count=1 .'))
})
