import assert from 'node:assert/strict'
import { copyFile, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { addClientCertificate } from '../../../src/cli/certificates/certificates.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, LockkeeperError } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { areVoters } from '../../support/harness/voters.js'

const WITHIN_MS = 30_000

function hasCode(code: string): (error: unknown) => boolean {
  return (error) => error instanceof LockkeeperError && error.code === code
}

/** The options follow the command, and the token file has a byte order mark and CRLF. */
async function checkTypedInput(cluster: LocalCluster, tokenOnly: string, token: string): Promise<void> {
  const file = join(tokenOnly, 'token')
  await writeFile(file, `\uFEFF${token}\r\n`)
  const run = (line: string, ...options: string[]) =>
    runCli([...line.split(' '), '--connect', `${cluster.addresses},`, ...options])
  const shown = await run('show orders/43', '--tls', tokenOnly, '--token-file', file)
  assert.equal(shown.code, 0, shown.stderr)
  const { stderr } = await run('user set alice,bob --role payments', '--tls', cluster.tls)
  assert.match(stderr, /"alice,bob" is one user, not a list/)
}

test('with access control, clients do what their roles allow, and a node that lost its disk rejoins', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true })
  const lockkeeper = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli([
      '--connect',
      cluster.addresses,
      '--tls',
      cluster.tls,
      ...args,
    ])
    assert.equal(code, 0, stderr)
    return stdout.trim()
  }
  const billing = await addClientCertificate('billing', join(cluster.directory, 'certs'))
  await lockkeeper(
    'role',
    'set',
    'payments',
    '--allow',
    'acquire,read:orders/',
    '--deny',
    'acquire:orders/secret',
  )
  await lockkeeper('user', 'set', 'billing', '--role', 'payments')
  await lockkeeper('auth', 'enable')
  assert.match(await lockkeeper('can', 'billing', 'acquire', 'orders/42'), /^Yes: role "payments" has/)

  await using keeper = await connect(cluster.addresses, { tls: billing })
  await using lock = await keeper.lock('orders/42')
  await assert.rejects(keeper.lock('payouts'), hasCode('PERMISSION_DENIED'))
  await assert.rejects(keeper.lock('orders/secret'), hasCode('PERMISSION_DENIED'))

  const token = await lockkeeper('token', 'create', 'billing')
  // While there is a token, clients need no certificate.
  await lockkeeper('token', 'create', 'billing')
  const tokenOnly = join(cluster.directory, 'token-only')
  await mkdir(tokenOnly)
  await copyFile(join(billing, 'ca.crt'), join(tokenOnly, 'ca.crt'))
  await using guest = await connect(cluster.addresses, { tls: tokenOnly, token })
  await using other = await guest.lock('orders/43')
  assert.ok(other.token > lock.token)
  await checkTypedInput(cluster, tokenOnly, token)

  const waiting = guest.lock('orders/42')
  waiting.catch(() => undefined)
  await eventually(
    'it waits',
    WITHIN_MS,
    async () => (await keeper.get('orders/42')).waiterCount === 1 || undefined,
  )
  await lockkeeper('role', 'set', 'payments', '--allow', 'read')
  await lock.release()
  await assert.rejects(waiting, hasCode('PERMISSION_DENIED'))
  await assert.rejects(keeper.lock('orders/42'), hasCode('PERMISSION_DENIED'))

  await lockkeeper('token', 'revoke', /token +(\w+)/.exec(await lockkeeper('auth'))![1]!)
  await eventually('the token is refused', WITHIN_MS, async () => {
    const read = guest.get('orders/42')
    return (await read.then(() => false, hasCode('UNAUTHENTICATED'))) || undefined
  })

  const follower = cluster.others((await cluster.settled()).id)[0]!
  await follower.kill()
  await rm(cluster.dataDirectory(follower.id), { recursive: true })
  await follower.start()
  await areVoters(cluster)
})
