// runner: own-process

import 'reflect-metadata'
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import {
  AuthorityKeyIdentifierExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
} from '@peculiar/x509'
import {
  addClientCertificate,
  addNodeCertificates,
  initCertificates,
  renewCertificate,
} from '../../../src/cli/certificates/certificates.js'
import { targetsIn } from '../../../src/cli/certificates/revocation-targets.js'
import { rotate } from '../../../src/cli/certificates/rotation.js'
import { CliError, EXIT } from '../../../src/cli/exit-codes.js'
import { ConfigError } from '../../../src/platform/config/config-error.js'
import { otherNodeProblem, ownerOf } from '../../../src/platform/tls/certificate-names.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { DAY_MS } from '../platform/tls/pki.js'

describe('certificates', () => {
  let root: string
  let certs: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'certs-'))
    certs = join(root, 'certs')
  })

  afterEach(() => rm(root, { recursive: true }))

  async function config(...ids: number[]): Promise<string> {
    const file = join(root, `${ids.join('-')}.yaml`)
    const nodes = ids.map(
      (id) => `  - { id: ${id}, peer: "h:${7_200 + id}", client: "db${id}.example:7101", data: /d/${id} }`,
    )
    await writeFile(file, `cluster: { id: blue }\nnodes:\n${nodes.join('\n')}\n`)
    return file
  }

  const of = (directory: string) => new CredentialFiles(directory).current().certificate

  it('are made for all nodes and one client, and only their owner can read the keys', async () => {
    const admin = await initCertificates(await config(1, 2, 3), certs)
    assert.deepEqual(ownerOf(of(admin)), { name: 'admin', roles: ['admin'] })
    for (const id of [1, 2, 3]) {
      const [peer, client] = [of(join(certs, `nodes/${id}/peer`)), of(join(certs, `nodes/${id}/client`))]
      assert.equal(otherNodeProblem(peer.subjectAltName, 'blue', id), undefined)
      assert.equal(client.checkHost(`db${id}.example`), `db${id}.example`)
      assert.notEqual(peer.issuer, client.issuer, 'a client is not taken for a node')
      assert.equal((await stat(join(certs, `nodes/${id}/peer/tls.key`))).mode & 0o777, 0o600)
    }
    assert.equal((await stat(certs)).mode & 0o777, 0o700)
  })

  it('have no final dot in a name', async () => {
    await initCertificates(await config(1), certs, ['locks.example.'])
    assert.match(of(join(certs, 'nodes/1/client')).subjectAltName!, /DNS:locks\.example,/)
  })

  it('have the key identifiers that RFC 5280 demands, and files that can be joined', async () => {
    const admin = await initCertificates(await config(1), certs)
    for (const own of [admin, join(certs, 'nodes/1/peer'), join(certs, 'nodes/1/client')]) {
      const texts = await Promise.all(['ca.crt', 'tls.crt'].map((name) => readFile(join(own, name), 'utf8')))
      assert.ok(texts.every((text) => text.endsWith('-----\n')))
      const [authority, leaf] = texts.map((text) => new X509Certificate(text))
      const { keyId } = authority.getExtension(SubjectKeyIdentifierExtension)
      assert.match(keyId, /^[0-9a-f]{40}$/)
      assert.equal(leaf.getExtension(AuthorityKeyIdentifierExtension).keyId, keyId)
      assert.match(leaf.getExtension(SubjectKeyIdentifierExtension).keyId, /^[0-9a-f]{40}$/)
    }
  })

  it('are made later for other nodes and clients', async () => {
    await initCertificates(await config(1), certs)
    const added = await addNodeCertificates(await config(4), 4, certs)
    assert.equal(otherNodeProblem(of(join(added, 'peer')).subjectAltName, 'blue', 4), undefined)
    const client = await addClientCertificate('orders/eu', certs, ['b', 'a', 'b'])
    assert.deepEqual(ownerOf(of(client)), { name: 'orders/eu', roles: ['b', 'a'] })
    const exists = { exitCode: EXIT.conflict, message: /exists: choose another directory or name/ }
    await assert.rejects(addClientCertificate('orders/eu', certs), exists)
    await assert.rejects(initCertificates(await config(1), certs), exists)
  })

  it('are not made with more roles than nodes accept', async () => {
    await initCertificates(await config(1), certs)
    const roles = Array.from({ length: 17 }, (_, k) => `role ${k}`)
    await assert.rejects(addClientCertificate('orders', certs, roles), {
      exitCode: EXIT.usage,
      message: /16/,
    })
  })

  it('are renewed with the same names and roles, and a new key', async () => {
    const admin = await initCertificates(await config(1), certs)
    for (const own of [admin, join(certs, 'nodes/1/peer'), join(certs, 'nodes/1/client')]) {
      const [before, key] = [of(own), await readFile(join(own, 'tls.key'), 'utf8')]
      await renewCertificate(own, certs)
      const after = of(own)
      assert.deepEqual([after.subject, after.subjectAltName], [before.subject, before.subjectAltName])
      assert.notEqual(after.serialNumber, before.serialNumber)
      assert.notEqual(await readFile(join(own, 'tls.key'), 'utf8'), key)
    }
    await initCertificates(await config(2), join(root, 'other'))
    await assert.rejects(renewCertificate(admin, join(root, 'other')), /is not of an authority in/)
  })

  it('of a client are kept after a renewal or a rotation, until they expire', async (t) => {
    const admin = await initCertificates(await config(1), certs)
    const kept = (own: string) => targetsIn(own, false).map(({ certificate }) => certificate!.serialNumber)
    const [first] = kept(admin)
    t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 300 * DAY_MS })
    await renewCertificate(admin, certs)
    const [second] = kept(admin)
    for (const step of ['trust', 'issue'] as const) await rotate(step, certs)
    assert.deepEqual(kept(admin).slice(1), [first, second])
    assert.equal(kept(join(certs, 'nodes/1/client')).length, 1)

    t.mock.timers.tick(100 * DAY_MS)
    assert.deepEqual(kept(admin).slice(1), [second])
    await renewCertificate(admin, certs)
    assert.equal((await readFile(join(admin, 'replaced.crt'), 'utf8')).match(/BEGIN/g)?.length, 2)
  })

  it('need a configuration and an authority', async () => {
    await assert.rejects(initCertificates('missing.yaml', certs), ConfigError)
    await assert.rejects(addNodeCertificates('cluster-configs/three.yaml', 1, certs), CliError)
    await assert.rejects(addClientCertificate('x', certs), { exitCode: EXIT.noInput })
  })
})
