import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { addClientCertificate } from '../../../src/cli/certificates/certificates.js'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'

test('no command reports a lock as absent that its client may not read', { timeout: 180_000 }, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true, nodes: 1 })
  const as = (tls: string, line: string) =>
    runCli(['--connect', cluster.addresses, '--tls', tls, ...line.split(' ')])
  for (const line of ['role set app --allow force --allow read:orders/', 'auth enable'])
    assert.equal((await as(cluster.tls, line)).code, 0)
  const app = await addClientCertificate('app', join(cluster.directory, 'certs'), ['app'])
  await using keeper = await connect(cluster.addresses, { tls: cluster.tls, ttlMs: 600_000 })
  await keeper.lock('other/1')
  const cases = [
    ['locks', 0, /may not read all names, and sees none/],
    ['locks orders/', 0, /^No locks that begin with "orders\/" are in use.\n$/],
    ['locks other/ --json', EXIT.noPermission, /may not read names that begin with "other\/"/],
    ['top', 0, /may not read all names/],
    ['why other/1', EXIT.noPermission, /other\/1/],
    ['force-release o --prefix', EXIT.noPermission, /may not read were not released/],
  ] as const
  for (const [line, code, text] of cases) {
    const ended = await as(app, line)
    assert.match(ended.stdout + ended.stderr, text, line)
    assert.equal(ended.code, code, line)
  }
})

test('a client sees only the schedules whose names it may read', { timeout: 180_000 }, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true, nodes: 1 })
  const as = (tls: string, line: string) =>
    runCli(['--connect', cluster.addresses, '--tls', tls, ...line.split(' ')])
  for (const line of ['role set app --allow read:shop/', 'auth enable'])
    assert.equal((await as(cluster.tls, line)).code, 0)
  const app = await addClientCertificate('app', join(cluster.directory, 'certs'), ['app'])
  for (const name of ['other/job', 'shop/job'])
    assert.equal((await as(cluster.tls, `schedule ${name} --at-least 1h -- true`)).code, 0)
  const { stdout, stderr } = await as(app, 'schedules')
  assert.deepEqual(stdout.match(/^\S+/gm), ['NAME', 'shop/job'])
  assert.match(stderr, /may not read are left out/)
  assert.equal((await as(app, 'schedules other/job')).code, EXIT.noPermission)
})
