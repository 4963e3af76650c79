import { describe, it } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, pathWithCommand, shell } from './tools.js'

/** Runs the tests that a client has in its own language, with a node and a database. `scripts` are by title. */
export function describeOwnTests(language: string, scripts: Readonly<Record<string, string>>): void {
  describe(`the tests of what is special to ${language}`, { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
    const node = new ProxiedNode()
    const counters = new CounterDatabase({ hasPooler: true })
    for (const [title, script] of Object.entries(scripts))
      it(title, async () =>
        console.log(
          await shell(script, {
            LOCKKEEPER_ADDRESSES: node.address,
            DATABASE_URL: counters.url,
            POOLER_URL: counters.poolerUrl,
            PATH: pathWithCommand(),
          }),
        ),
      )
  })
}
