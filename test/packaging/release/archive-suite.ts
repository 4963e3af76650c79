import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { runtimeWarning } from '../../../scripts/publishing/archive.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { shell } from '../../clients/tools.js'
import { transparencySuite } from '../../cluster/jobs/transparency-suite.js'

/** `lockkeeper` is the launcher in an unpacked archive. */
export function archiveSuite(lockkeeper: string): void {
  transparencySuite(`'${lockkeeper}'`)

  it('passes the NODE_OPTIONS of another program to the job', async (t) => {
    const cluster = await LocalCluster.start({ nodes: 1 })
    t.after(() => cluster.stop())
    const lock = `'${lockkeeper}' lock a --connect ${cluster.addresses} -- printenv NODE_OPTIONS`
    for (const NODE_OPTIONS of ['--require tracer/init', '--import "a b" --of-the-future *', ''])
      assert.equal(await shell(lock, { NODE_OPTIONS }), `${NODE_OPTIONS}\n`)
  })

  it('applies the options of Node.js that the manual names', async () => {
    const own = '--max-old-space-size=300 --enable-source-maps'
    const output = await shell(`'${lockkeeper}' --version`, {
      NODE_OPTIONS: `-r missing ${own}`,
      LOCKKEEPER_NODE_OPTIONS: '--import=data:text/javascript,console.log(process.env.NODE_OPTIONS)',
    })
    assert.ok(output.trim().startsWith(own), output)
  })

  it('has a README that refers only to what is in the archive', () => {
    const readme = readFileSync(join(lockkeeper, '../README.md'), 'utf8')
    assert.doesNotMatch(readme, /Node\.js|npm|\]\(/)
    for (const [path] of readme.matchAll(/[\w.]+\/[\w./]+/g))
      assert.ok(existsSync(join(lockkeeper, '..', path)), path)
  })

  it('has the check of a token in SQL', () => {
    for (const file of ['clients/sql/postgres.sql', 'clients/sql/mysql.sql'])
      assert.equal(readFileSync(join(lockkeeper, '..', file), 'utf8'), readFileSync(file, 'utf8'))
  })

  it('is packed with a warning if the image has another Node.js', () => {
    assert.equal(runtimeWarning('26.1.0', 'ARG BASE=node:26-slim'), undefined)
    assert.match(
      runtimeWarning('27.0.0', readFileSync('Dockerfile', 'utf8'))!,
      /27\.0\.0.*image has Node\.js \d+/,
    )
  })
}
