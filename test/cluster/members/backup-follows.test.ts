// runner: full-only
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { saveRegularly } from '../../../src/cli/backups/backup-schedule.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { eventually } from '../../support/harness/eventually.js'

test('regular backups go on at a member whose address was not given', { timeout: 60_000 }, async (t) => {
  await using cluster = await LocalCluster.start()
  const given = cluster.others((await cluster.settled()).id)[0]!
  const directory = join(cluster.directory, 'backups')
  const end = new AbortController()
  t.after(() => end.abort())
  let saved = 0
  const schedule = { addresses: [cluster.clientAddress(given.id)], directory, everyMs: 1_000, keep: 2 }
  const saving = saveRegularly(schedule, () => saved++, end.signal)
  await eventually('two backups are saved', 20_000, () => saved >= 2 || undefined)
  await given.kill()
  saved = 0
  await eventually('two more are saved', 20_000, () => saved >= 2 || undefined)
  end.abort()
  await saving
  assert.equal(readdirSync(directory).length, 2)
})
