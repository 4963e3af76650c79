import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { connect, type Keeper } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { ClientDriver, LANGUAGES, STEP_MS_MAX } from '../driver.js'
import { ProxiedNode } from '../proxied-node.js'
import { NO_TOOLS } from '../tools.js'
import { ROWS } from './table.js'

/** The first report comes after this time. */
const TTL_MS = 5_000

describe('a stuck program', { skip: NO_TOOLS, concurrency: true }, () => {
  const node = new ProxiedNode()

  for (const language of LANGUAGES)
    describe(language, { concurrency: 1 }, () => {
      const clients: ClientDriver[] = []
      let other: Keeper
      const nameOf = (row: number, hasLogger: boolean): string =>
        `${language}/${hasLogger ? 'logged' : 'bare'}/${row}`
      const about = (lines: readonly string[], name: string): string[] =>
        lines.filter((line) => line.includes(`"${name}"`))

      before(async () => {
        other = await connect(node.address, {
          label: 'other',
          ttlMs: 10 * STEP_MS_MAX,
          connectTimeoutMs: STEP_MS_MAX,
          logger: { info() {}, warn() {} },
        })
        for (const reports of [false, true])
          clients.push(await ClientDriver.connect(language, node.address, { ttlMs: TTL_MS, reports }))
        for (const [k, client] of clients.entries())
          for (const [row, { arrange }] of ROWS.entries())
            await arrange({ name: nameOf(row, k === 1), other, client })
        // This wait began last, so every row has had the time for a report when it has two.
        const last = `${language}/last`
        await other.lock(last)
        for (const _ of [1, 2, 3]) void clients[1]!.call('lock', { name: last })
        await clients[1]!.event(new RegExp(`still waiting for "${last}"`), 2)
      })
      after(() => Promise.all([other?.close(), ...clients.map((client) => client[Symbol.asyncDispose]())]))

      for (const [row, { title, report, isAlwaysPrinted = false }] of ROWS.entries())
        it(`${language}: ${title}`, async () => {
          const lines = about(clients[1]!.events, nameOf(row, true)).filter((line) =>
            line.startsWith('report '),
          )
          if (report === undefined) assert.deepEqual(lines, [])
          else
            assert.ok(
              lines.some((line) => report.test(line)),
              `${report} is not in ${clients[1]!.events.join('\n')}`,
            )
          // Some loggers quote the whole line again.
          const printed = () =>
            about(clients[0]!.stderr.replaceAll('\\"', '"').split('\n'), nameOf(row, false))
          if (!isAlwaysPrinted) return assert.deepEqual(printed(), [])
          await eventually('the line is printed', STEP_MS_MAX, () =>
            printed().find((line) => report!.test(line)),
          )
        })

      it(`${language}: reports once for all who wait for a name, and nothing about a free one`, () => {
        const waits = about(clients[1]!.events, `${language}/last`).map(
          (line) => /after (.*?):/.exec(line)![1],
        )
        assert.equal(new Set(waits).size, waits.length, waits.join())
        assert.deepEqual(
          clients[1]!.events.filter((line) => /waiting for "[^"]*\/free"/.test(line)),
          [],
        )
      })
    })
})
