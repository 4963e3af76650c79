import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { chmod, lstat, mkdir, mkdtemp, rename, rm, stat, symlink, writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { connect, createServer } from 'node:tls'
import { addClientCertificate, initCertificates } from '../../../src/cli/certificates/certificates.js'
import { rotate } from '../../../src/cli/certificates/rotation.js'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { ownerOf } from '../../../src/platform/tls/certificate-names.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { certificate, writeCredentials } from '../platform/tls/pki.js'

const STEPS = ['trust', 'issue', 'retire'] as const

/** As they are on the disk, for a program that knows nothing of Lockkeeper. */
function filesIn(directory: string) {
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(join(directory, name)))
  return { ca, cert, key }
}

/** Whether each side of a real handshake accepts the other. */
async function connects(server: ReturnType<typeof filesIn>, client: ReturnType<typeof filesIn>) {
  const listener = createServer({ ...server, requestCert: true }, (socket) => socket.end('accepted'))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  const { port } = listener.address() as AddressInfo
  const socket = connect({ ...client, host: '127.0.0.1', port, checkServerIdentity: () => undefined })
  const received = await socket.toArray().catch(() => [])
  listener.close()
  return received.join('') === 'accepted'
}

describe('the replacement of the authorities', () => {
  let root: string
  let certs: string
  const at = (path: string) => join(certs, path)
  const owner = (path: string) => ownerOf(new CredentialFiles(path).current().certificate)

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'rotation-'))
    certs = join(root, 'certs')
  })
  afterEach(() => rm(root, { recursive: true }))

  async function init(): Promise<void> {
    const file = join(root, 'cluster.yaml')
    await writeFile(file, 'cluster: { id: blue }\nnodes: [{ id: 1, peer: "h:1", client: "h:2", data: d }]')
    await initCertificates(file, certs)
  }

  async function initWithoutKeyIdentifiers(): Promise<void> {
    const holders = { nodes: ['nodes/1/peer'], clients: ['nodes/1/client', 'clients/admin'] }
    for (const [whom, directories] of Object.entries(holders)) {
      const issuer = await certificate(`O=Lockkeeper authority, CN=blue ${whom}`)
      await writeFile(
        join(await writeCredentials(at(`authority-of-${whom}`), [issuer], []), 'ca.key'),
        issuer.key,
      )
      for (const each of directories)
        await writeCredentials(at(each), [issuer], [await certificate('O=admin, CN=admin', { issuer })])
    }
  }

  for (const [made, make] of [
    ['now', init],
    ['by version 0.1.0', initWithoutKeyIdentifiers],
  ] as const)
    it(`lets neighbouring steps connect, and ends the trust in certificates that were made ${made}`, async () => {
      await make()
      const now = () => ['nodes/1/peer', 'nodes/1/client', 'clients/admin'].map((each) => filesIn(at(each)))
      const states = [now()]
      for (const step of STEPS) {
        await rotate(step, certs)
        const [before, after] = [states.at(-1)!, now()]
        states.push(after)
        for (const [server, client] of [
          [before, after],
          [after, before],
          [after, after],
        ]) {
          assert.ok(await connects(server[0], client[0]), `peers after ${step}`)
          assert.ok(await connects(server[1], client[2]), `clients after ${step}`)
        }
        const added = await addClientCertificate(`after ${step}`, certs)
        for (const server of [before, after]) assert.ok(await connects(server[1], filesIn(added)), added)
      }
      const [first, last] = [states[0]!, states.at(-1)!]
      assert.equal(await connects(last[0], { ...first[0], ca: last[0].ca }), false)
      assert.equal(await connects(last[1], { ...first[2], ca: last[2].ca }), false)
      assert.equal(await connects(last[0], { ...last[2], ca: last[0].ca }), false, 'a client is not a peer')
      assert.ok(await connects(last[1], filesIn(at('clients/after%20trust'))))
      assert.deepEqual(owner(at('clients/admin')), { name: 'admin', roles: ['admin'] })
      assert.deepEqual(readdirSync(certs), ['authority-of-clients', 'authority-of-nodes', 'clients', 'nodes'])
    })

  it('refuses a step out of order, and a directory of another authority, before it changes anything', async () => {
    await init()
    const refuses = async (step: (typeof STEPS)[number], message: RegExp, others: string[] = []) => {
      const before = filesIn(at('nodes/1/peer'))
      await assert.rejects(rotate(step, certs, others), { message })
      assert.deepEqual(filesIn(at('nodes/1/peer')), before)
    }
    const elsewhere = join(root, 'elsewhere')
    await rename(await addClientCertificate('elsewhere', certs), elsewhere)
    const foreign = await writeCredentials(join(root, 'foreign'), [await certificate('CN=foreign')], [])
    await refuses('trust', /foreign does not trust an authority/, [foreign])
    await refuses('issue', /rotate trust" first/)
    await assert.rejects(rotate('retire', certs), { exitCode: EXIT.conflict })
    await rotate('trust', certs)
    await refuses('retire', /rotate issue" first/)
    await refuses('issue', /elsewhere does not trust the new authority/, [elsewhere])
    await rotate('trust', certs, [elsewhere])
    await rotate('issue', certs)
    await refuses('trust', /rotate retire" first/)
    await refuses('retire', /elsewhere has a certificate of the old authority/, [elsewhere])
  })

  it('takes along directories that the first two steps have left out, and leaves none without an authority', async () => {
    await init()
    const [forgotten, tokenOnly] = [join(root, 'forgotten'), join(root, 'token')]
    await rename(await addClientCertificate('forgotten', certs), forgotten)
    await mkdir(tokenOnly)
    await writeFile(join(tokenOnly, 'ca.crt'), filesIn(forgotten).ca)
    for (const step of ['trust', 'issue'] as const) await rotate(step, certs)
    await assert.rejects(rotate('retire', certs, [tokenOnly]), /token does not trust the new authority/)
    for (const step of STEPS) await rotate(step, certs, [forgotten, tokenOnly])
    assert.ok(await connects(filesIn(at('nodes/1/client')), filesIn(forgotten)))
    assert.deepEqual(readFileSync(join(tokenOnly, 'ca.crt')), filesIn(forgotten).ca)
    await assert.rejects(rotate('retire', certs), /either this step is done/)
  })

  it('goes on after an interruption, and keeps links, modes and foreign authorities', async () => {
    await init()
    const foreign = await certificate('CN=foreign')
    const tokenOnly = at('clients/token')
    await mkdir(tokenOnly)
    await writeFile(join(root, 'bundle'), `${foreign.pem}${filesIn(at('clients/admin')).ca}`)
    await symlink(join(root, 'bundle'), join(tokenOnly, 'ca.crt'))
    await chmod(at('nodes/1/peer/tls.key'), 0o640)
    for (const step of ['trust', 'trust'] as const) await rotate(step, certs)
    await rename(at('authority-of-nodes'), at('authority-of-nodes.previous'))
    for (const step of ['issue', 'issue', 'retire'] as const) await rotate(step, certs)
    assert.ok((await lstat(join(tokenOnly, 'ca.crt'))).isSymbolicLink())
    assert.equal(
      readFileSync(join(root, 'bundle'), 'utf8'),
      `${foreign.pem}\n${filesIn(at('clients/admin')).ca}`,
    )
    assert.equal((await stat(at('nodes/1/peer/tls.key'))).mode & 0o777, 0o640)
    assert.ok(await connects(filesIn(at('nodes/1/peer')), filesIn(at('nodes/1/peer'))))
  })

  it('keeps names and roles as they were typed', async () => {
    await init()
    const typed = { name: 'CORP\\billing', roles: ['#ops', 'not "admin"', 'é, ü'] }
    const own = await addClientCertificate(typed.name, certs, typed.roles)
    for (const step of STEPS) {
      assert.deepEqual(owner(own), typed)
      await rotate(step, certs)
    }
  })
})
