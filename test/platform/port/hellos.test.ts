import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { devNull } from 'node:os'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { STEPS_PER_TURN_MAX } from '../../../src/platform/work-queue.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { portsForTests } from './test-port.js'

const portWith = portsForTests()

it('a client can not choose a slow key exchange', async () => {
  const fast = ['X25519', 'P-256', 'P-384', 'P-521']
  const program = fileURLToPath(new URL('accepted-groups.js', import.meta.url))
  // The system may have a configuration of OpenSSL that excludes the slow ones by itself.
  const env = { ...process.env, OPENSSL_CONF: devNull }
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [program, ...fast, 'ffdhe3072', 'ffdhe8192'],
    { env },
  )
  assert.deepEqual(stdout.trim().split('\n'), fast)
})

it('a port begins one handshake in a turn, because its queue can not measure that work', async (t) => {
  const certificates = await TestCertificates.create()
  t.after(() => rm(certificates.root, { recursive: true }))
  const port = await portWith({}, { credentials: new CredentialFiles(await certificates.issue()) })
  const { mock } = t.mock.method(port.connections.work, 'spend')
  const socket = await port.silent()
  socket.write(Buffer.from([22, 3, 1]))
  await until(() => mock.callCount() > 0)
  assert.ok(mock.calls.reduce((sum, { arguments: [steps] }) => sum + steps, 0) >= STEPS_PER_TURN_MAX)
})
