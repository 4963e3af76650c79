// runner: own-process

import assert from 'node:assert/strict'
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, it, mock, type TestContext } from 'node:test'
import { nodeName, otherNodeProblem, ownerOf } from '../../../../src/platform/tls/certificate-names.js'
import { CredentialFiles, CredentialsError } from '../../../../src/platform/tls/credential-files.js'
import { boundKey } from '../../../../src/service/access/session-key.js'
import { TestCertificates } from './certificates.js'

describe('the files of a certificate', () => {
  let certificates: TestCertificates

  before(async () => {
    certificates = await TestCertificates.create()
  })

  after(() => rm(certificates.root, { recursive: true }))

  it('are refused if ca.crt has an authority in the format that only OpenSSL reads', async () => {
    const own = await certificates.issue()
    const ca = await readFile(join(own, 'ca.crt'), 'utf8')
    await writeFile(join(own, 'ca.crt'), ca + ca.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE'))
    assert.throws(() => new CredentialFiles(own), /ca.crt has a TRUSTED CERTIFICATE; convert it/)
  })

  it('are refused if one is missing, or if the key belongs to another certificate', async () => {
    const [own, other] = [await certificates.issue(), await certificates.issue()]
    await copyFile(join(other, 'tls.key'), join(own, 'tls.key'))
    assert.throws(() => new CredentialFiles(own), /tls\.key does not belong to tls\.crt.*: replace/)
    await rm(join(own, 'tls.crt'))
    assert.throws(() => new CredentialFiles(own), CredentialsError)
    assert.throws(
      () => new CredentialFiles(own),
      /can't read .*tls\.crt .*"lockkeeper certs" makes such files/,
    )
  })

  it('are refused if the certificate has expired', async () => {
    const own = await certificates.issue()
    mock.timers.enable({ apis: ['Date'], now: Date.now() + 400 * 24 * 60 * 60 * 1_000 })
    assert.throws(() => new CredentialFiles(own), /tls\.crt expired on/)
    mock.timers.reset()
  })

  /** `later` lets a little more than a second pass, after which files are read again. */
  async function replaceable(t: TestContext) {
    const [own, next] = [await certificates.issue(), await certificates.issue()]
    const problems: string[] = []
    let nowMs = performance.now()
    t.mock.method(performance, 'now', () => nowMs)
    t.mock.timers.enable({ apis: ['setTimeout'] })
    return {
      own,
      problems,
      files: new CredentialFiles(own, { onInvalid: ({ message }) => problems.push(message) }),
      nextCert: await readFile(join(next, 'tls.crt'), 'utf8'),
      replace: (name: string) => copyFile(join(next, name), join(own, name)),
      later: (): void => {
        nowMs += 1_001
        t.mock.timers.tick(1_001)
      },
    }
  }

  it('are used as soon as they are replaced, but not while they are invalid', async (t) => {
    const { own, problems, files, nextCert, replace, later } = await replaceable(t)
    const first = files.current()
    later()
    assert.equal(files.current(), first, 'nothing has changed')
    await replace('tls.crt')
    for (let k = 0; k < 4; k++) {
      later()
      assert.equal(files.current(), first)
    }
    assert.equal(problems.length, 1, 'it is reported once')
    await replace('tls.key')
    later()
    assert.equal(files.current().cert, nextCert)
    await writeFile(join(own, 'ca.crt'), '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n')
    later()
    assert.equal(files.current().cert, nextCert)
    later()
    assert.equal(problems.length, 2, 'also if no further connection is made')
  })

  it('are not reported as invalid if they are read in the middle of a replacement', async (t) => {
    const { problems, files, nextCert, replace, later } = await replaceable(t)
    const first = files.current()
    later()
    await replace('tls.key')
    assert.equal(files.current(), first)
    await replace('tls.crt')
    later()
    assert.equal(files.current().cert, nextCert)
    assert.deepEqual(problems, [])
  })
})

describe('the key of a session', () => {
  it('is another one for each client, and stays as it is without TLS', () => {
    const keys = ['', 'a', 'b'].map((owner) => boundKey(7, owner))
    assert.equal(keys[0], 7)
    assert.equal(new Set(keys).size, 3)
    assert.equal(boundKey(7, 'a'), keys[1])
    assert.equal(boundKey(0, 'a'), 0, 'a missing key is still missing')
    for (let key = 1; key < 1_000; key++) assert.ok(Number.isSafeInteger(boundKey(key, 'a')))
  })
})

describe('the names in certificates', () => {
  it('name a client and its roles by the subject, or else by an alternative name', async () => {
    const certificates = await TestCertificates.create()
    const owner = async (name: string, ...roles: string[]) =>
      ownerOf(new CredentialFiles(await certificates.issue(undefined, name, roles)).current().certificate)
    assert.deepEqual(await owner('orders'), { name: 'orders', roles: [] })
    assert.deepEqual(await owner('a, b\nO=admin', 'x+O=admin'), {
      name: 'a, b\nO=admin',
      roles: ['x+O=admin'],
    })
    assert.deepEqual(await owner('orders', 'b', 'a'), { name: 'orders', roles: ['b', 'a'] })
    await rm(certificates.root, { recursive: true })
  })

  it('tell nodes apart by cluster and number', () => {
    const names = `DNS:localhost, URI:${nodeName('blue', 2)}, IP Address:127.0.0.1`
    assert.equal(otherNodeProblem(names, 'blue', 2), undefined)
    assert.match(
      otherNodeProblem(names, 'blue', 20)!,
      /is for lockkeeper:\/\/blue\/node\/2, and not for .*node\/20$/,
    )
    assert.match(otherNodeProblem(names, 'red', 2)!, /not for lockkeeper:\/\/red\/node\/2/)
    assert.match(otherNodeProblem(undefined, 'blue', 2)!, /is for no node/)
  })
})
