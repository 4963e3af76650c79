// runner: full-only
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, symlinkSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { Cli, MAIN } from '../../support/harness/cli.js'
import { type Ended, Program } from '../../support/harness/program.js'
import { blocksOf } from '../../support/pages.js'

const DRILL = blocksOf('docs/operate/backup.md', { heading: 'Practise a restore' })[0]!.code

test('the restore drill of the docs passes with a scheduled backup, and fails with a damaged one', {
  timeout: 240_000,
}, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await using keeper = await connect(cluster.addresses, { ttlMs: 600_000 })
  const lock = await keeper.lock('drill')
  const { directory, addresses } = cluster
  const backups = join(directory, 'backups')
  await using schedule = new Cli(['backup', '--connect', addresses, '--every', '1h', backups])
  await schedule.line(/^Saved/)

  symlinkSync(MAIN, join(directory, 'lockkeeper'))
  async function drill(): Promise<Ended> {
    const [client, peer] = await freeAddresses(2)
    const script = DRILL.replace('127.0.0.1:7191', client!).replace('127.0.0.1:7291', peer!)
    const env = { BACKUPS: backups, PATH: `${directory}:${process.env.PATH}` }
    await using shell = new Program('bash', ['-c', script], {
      env,
      cwd: mkdtempSync(join(directory, 'drill-')),
    })
    return await shell.ended(100_000)
  }

  const { code, stdout, stderr } = await drill()
  assert.equal(code, 0, stderr)
  assert.ok(Number(/^\d+$/m.exec(stdout)) > lock.token, stdout)
  assert.equal(lock.state, 'held')

  truncateSync(join(backups, readdirSync(backups).at(-1)!), 100)
  assert.equal((await drill()).code, 65)
})
