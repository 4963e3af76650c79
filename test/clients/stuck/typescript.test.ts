import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { TroubleReport } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { TYPESCRIPT_ROWS } from './table.js'

const SILENT = { info() {}, warn() {} }

describe('a stuck program in TypeScript', () => {
  for (const { title, arrange, report } of TYPESCRIPT_ROWS)
    it(title, async () => {
      await using t = await testCluster({ nodes: 1 })
      const [keeper, other] = [
        await t.connect({ logger: SILENT }),
        await t.connect({ label: 'other', logger: SILENT }),
      ]
      const reports: TroubleReport[] = []
      keeper.onReport((report) => reports.push(report))
      await t.advanceUntil(arrange('a', keeper, other))
      await t.advance('5m')
      if (report === undefined) return assert.deepEqual(reports, [])
      assert.match(reports[0]?.message ?? 'no report', report)
      assert.ok(
        reports.length <= 5 && reports.every(({ topic }) => topic !== 'selfWait'),
        JSON.stringify(reports),
      )
    })
})
