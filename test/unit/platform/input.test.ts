// runner: own-process

import assert from 'node:assert/strict'
import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { initCertificates } from '../../../src/cli/certificates/certificates.js'
import { bearerTokenOf } from '../../../src/client/connection/connector.js'
import { toAcquireRequest } from '../../../src/client/handles/claim-options.js'
import { toAddresses, toSettings } from '../../../src/client/options.js'
import { parseSize } from '../../../src/platform/input/sizes.js'
import { readKeys } from '../../../src/platform/jwt/key-file.js'
import { CredentialFiles, clientCredentials } from '../../../src/platform/tls/credential-files.js'

const root = mkdtempSync(join(tmpdir(), 'lockkeeper-input-'))
process.env.HOME = root
after(() => rmSync(root, { recursive: true }))

const withMark = (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`
const utf16 = (text: string) => Buffer.from(withMark(text), 'utf16le')

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(root, name), content)
  return join(root, name)
}

describe('a list of addresses', () => {
  it('may have other separators, quotes, schemes and slashes', () => {
    const forms = [
      'a:1,[::1]:2,',
      'a:1; [::1]:2',
      'a:1\r\n[::1]:2\r\n',
      '"a:1,[::1]:2"',
      '["a:1", "[::1]:2"]',
      'HTTP://a:1/ dns:///[::1]:2',
      ['a:1,[::1]:2'],
    ]
    for (const form of forms) assert.deepEqual(toAddresses(form), ['a:1', '[::1]:2'], String(form))
  })

  it('keeps SRV names, zones and capitals', () => {
    const list = ['srv:_a._tcp.b', '[fe80::1%eth0]:1', 'Node:1']
    assert.deepEqual(toAddresses(list.join()), list)
  })

  it('is refused with the cause', () => {
    const causes = {
      a: /no port/,
      '[::1]': /no port/,
      7101: /no host/,
      'a:1/b': /a path/,
      'grpcs://a:1': /turns TLS on/,
    }
    for (const [text, cause] of Object.entries(causes)) assert.throws(() => toAddresses(text), cause)
  })
})

describe('a number with a unit', () => {
  it('is a size in any of the usual spellings', () => {
    for (const text of ['2MiB', '2 mb', '2M', '2Mi', '2048k', '2097152B'])
      assert.equal(parseSize(text), 2 ** 21, text)
    for (const text of ['2', 'MiB', '2,5M', '-2M']) assert.equal(parseSize(text), undefined, text)
  })

  it('is compared by its value in the options of the library', () => {
    assert.equal(toSettings({ ttlMs: '5s', maxStallMs: '1m' }).maxStallMs, 60_000)
    assert.throws(() => toSettings({ ttlMs: '1m', maxStallMs: '5s' }), /at least the TTL/)
    assert.equal(toAcquireRequest(['a'], { waitMs: '0s' }, {}).ifAvailable, true)
    assert.throws(() => toSettings({ ttlMs: '5000' }), /the string '5000'/)
  })
})

describe('a token', () => {
  const inFile = (content: string | Buffer) => {
    saved('token', content)
    process.env.LOCKKEEPER_AUTH_TOKEN_FILE = '~/token'
    return bearerTokenOf(undefined)()
  }

  it('may have a byte order mark, or be copied with quotes or with its header', async () => {
    for (const content of [withMark('a.b\n'), '"a.b"\n', 'Authorization: Bearer a.b'])
      assert.equal(await inFile(content), 'a.b')
    assert.equal(bearerTokenOf('Bearer a.b\r'), 'a.b')
    assert.equal(await bearerTokenOf(() => 'bearer a.b')(), 'a.b')
  })

  it('is refused with the name of its file, and without its content', async () => {
    await assert.rejects(inFile('\n'), /~\/token is empty/)
    await assert.rejects(inFile(utf16('a.b')), /~\/token is not text in UTF-8; save it as UTF-8/)
    await assert.rejects(inFile('{"a":"secret"}'), /^(?!.*secret).*~\/token has more than a token/)
  })
})

describe('files with keys and certificates', () => {
  let admin: string
  const text = (name: string) => readFileSync(join(admin, name), 'utf8')
  const key = () => createPrivateKey(text('tls.key'))
  before(async () => {
    const config = 'cluster: { id: a }\nnodes: [{ id: 1, peer: a:1, client: a:2, data: d }]'
    admin = await initCertificates(saved('a.yaml', config), join(root, 'certs'))
  })

  function readWith(change: (pem: string, name: string) => string | Buffer) {
    cpSync(admin, join(root, 'copy'), { recursive: true })
    for (const name of ['ca.crt', 'tls.crt', 'tls.key']) saved(`copy/${name}`, change(text(name), name))
    return new CredentialFiles(join(root, 'copy')).current()
  }

  const FORMS = {
    'UTF-8 with a byte order mark and CRLF': withMark,
    'indented PEM': (pem: string) => pem.replace(/^/gm, '    '),
    'PEM on one line': (pem: string) => pem.replaceAll('\n', ' '),
    'a JSON string': (pem: string) => JSON.stringify(pem),
    base64: (pem: string) => Buffer.from(pem).toString('base64'),
    DER: (pem: string) => Buffer.from(pem.replace(/-----.*/g, ''), 'base64'),
  }
  for (const [form, change] of Object.entries(FORMS))
    it(`may be ${form}`, () => {
      const { ca, cert } = readWith(change)
      assert.deepEqual([ca, cert], [text('ca.crt'), text('tls.crt')])
      const publicKey = createPublicKey(key()).export({ format: 'pem', type: 'spki' })
      assert.equal(
        readKeys(saved('keys', change(publicKey))).find.jwks().keys[0].x,
        key().export({ format: 'jwk' }).x,
      )
    })

  it('are read whole if they have several certificates in DER', () => {
    const both = Buffer.concat(['ca.crt', 'tls.crt'].map((name) => new X509Certificate(text(name)).raw))
    assert.equal(readWith((pem, name) => (name === 'ca.crt' ? both : pem)).authorities.length, 2)
  })

  it('are refused with the file and the cause', () => {
    const secret = { cipher: 'aes-128-cbc', passphrase: 'a' }
    const mistakes = [
      ['ca.crt', utf16(text('ca.crt')), /ca.crt .*save it as UTF-8/],
      ['tls.key', key().export({ format: 'pem', type: 'pkcs8', ...secret }), /tls.key is encrypted/],
      ['tls.key', key().export({ format: 'pem', type: 'sec1', ...secret }), /tls.key is encrypted/],
      ['tls.key', key().export({ format: 'der', type: 'pkcs8', ...secret }), /tls.key .*an encrypted key/],
      ['tls.key', text('tls.crt'), /tls.key has no private key.*BEGIN CERTIFICATE/],
      ['tls.crt', text('tls.key'), /tls.crt has no certificate.*BEGIN PRIVATE KEY/],
      ['tls.crt', text('ca.crt') + text('tls.crt'), /tls.crt .* wrong order/],
    ]
    for (const [file, content, message] of mistakes)
      assert.throws(() => readWith((pem, name) => (name === file ? content : pem)), {
        name: 'CredentialsError',
        message,
      })
    assert.throws(() => clientCredentials(join(admin, 'ca.crt')), /name the directory/)
  })

  it('are found below the home directory', () => {
    assert.equal(clientCredentials('~/certs/clients/admin').current().cert, text('tls.crt'))
  })

  it('may have a JWKS with a byte order mark, one JWK, or a list of them', () => {
    const jwk = createPublicKey(key()).export({ format: 'jwk' })
    const set = JSON.stringify({ keys: [jwk] })
    for (const content of [`\uFEFF${set}`, JSON.stringify(jwk), JSON.stringify([jwk])])
      assert.deepEqual(readKeys(saved('keys', content)).find.jwks(), { keys: [jwk] })
    assert.throws(() => readKeys(saved('keys', utf16(set))), /keys .*save it as UTF-8/)
    assert.equal(readKeys(saved('keys', JSON.stringify(jwk))).haveIds, false)
    assert.throws(
      () => readKeys(saved('keys', JSON.stringify(key().export({ format: 'jwk' })))),
      /secret key/,
    )
    assert.throws(() => readKeys(saved('keys', '{"jwks_uri":"https://a.test/k"}')), /discovery document/)
  })
})
