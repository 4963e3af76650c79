// runner: full-only
import assert from 'node:assert/strict'
import { lstat, mkdir, readdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { saveBackup } from '../../../src/cli/backups/backup-file.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { verifyBackup } from '../../../src/cluster/recovery/backup/read.js'
import { revokeFounding } from '../../../src/storage/node-disk/index.js'
import { Cli, MAIN } from '../../support/harness/cli.js'
import { Program } from '../../support/harness/program.js'

const ONCE = { ttl: 3_600_000 }

describe('a backup', { timeout: 120_000 }, () => {
  let old: LocalCluster
  const path = (name: string) => join(old.directory, name)
  const save = (name: string) => saveBackup(old.clientAddresses, path(name))

  before(async () => {
    old = await LocalCluster.start({ clusterId: 'old', nodes: 1 })
    await using keeper = await connect(old.addresses)
    await keeper.once('payout', () => 'paid', ONCE)
  })
  after(() => old.stop())

  async function shell(script: string) {
    const lockkeeper = `lockkeeper() { "${process.execPath}" "${MAIN}" "$@"; }`
    const prelude = `set -eo pipefail; cd "${old.directory}"; ${lockkeeper}`
    const env = { LOCKKEEPER_ADDRESSES: old.addresses }
    await using program = new Program('bash', ['-c', `${prelude}; ${script}`], { env })
    const ended = await program.ended()
    assert.equal(ended.code, 0, ended.stderr)
    return ended
  }

  it('arrives at the reader of a named pipe', async () => {
    await shell('mkfifo pipe')
    const [saved, received] = await Promise.all([save('pipe'), verifyBackup(path('pipe'))])
    assert.equal(received.checksum, saved.checksum)
    assert.ok((await lstat(path('pipe'))).isFIFO())
  })

  it('replaces or creates the file at the end of a chain of links', async () => {
    await mkdir(path('far'))
    await symlink('far/second', path('first'))
    await symlink('target', path('far/second'))
    for (const _ of ['created', 'replaced']) {
      const { checksum } = await save('first')
      assert.equal((await verifyBackup(path('far/target'))).checksum, checksum)
      assert.ok((await lstat(path('first'))).isSymbolicLink())
      await writeFile(path('far/target'), 'outdated')
    }
    assert.deepEqual((await readdir(path('far'))).sort(), ['second', 'target'])
  })

  it('is alone on stdout, and its report is on stderr', async () => {
    const { stderr } = await shell('lockkeeper backup /dev/stdout --json >redirected')
    assert.equal((await verifyBackup(path('redirected'))).checksum, JSON.parse(stderr).checksum)
  })

  it('is piped into a restore, on a new file system where a node has waited', async () => {
    await using next = await LocalCluster.create({ clusterId: 'next', nodes: 1 })
    const node = ['--config', join(next.directory, 'node-1.yaml'), '--node', '1']
    await revokeFounding(next.dataDirectory(1))
    await mkdir(join(next.dataDirectory(1), 'lost+found'), { recursive: true })
    await using waiting = new Cli(['serve', ...node])
    await waiting.line(/ready|wait/)
    waiting.signal('SIGTERM')
    await waiting.ended()
    // The restore starts before the backup is taken.
    const { stdout } = await shell(`(sleep 1; lockkeeper backup -) | lockkeeper restore - ${node.join(' ')}`)
    assert.match(stdout, /^Kept: 1 stored result, 0 suspensions, .*\nAccess control is off: 0 roles/m)
    await next.node(1).start()
    await next.leader()
    await using keeper = await connect(next.addresses)
    assert.equal(await keeper.once('payout', () => 'paid twice', ONCE), 'paid')
  })
})
