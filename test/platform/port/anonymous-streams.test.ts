import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { connect as connectHttp2 } from 'node:http2'
import { after, before, it } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { LIMITS, RawClient, TestPort } from './test-port.js'

let certificates: TestCertificates
let port: TestPort

before(async () => {
  certificates = await TestCertificates.create()
  const credentials = new CredentialFiles(await certificates.issue())
  port = await TestPort.start({}, { credentials, refusalWithoutCertificate: () => undefined })
})

after(async () => {
  await port.stop()
  await rm(certificates.root, { recursive: true })
})

async function client(hasCertificate: boolean): Promise<RawClient> {
  const [host, number] = port.address.split(':')
  const { ca, cert, key } = new CredentialFiles(await certificates.issue()).current()
  const own = hasCertificate ? { cert, key } : {}
  const socket = connectTls({ host: host!, port: Number(number), ca, ALPNProtocols: ['h2'], ...own })
  await once(socket, 'secureConnect')
  return new RawClient(connectHttp2(`https://${port.address}`, { createConnection: () => socket }))
}

it('clients without a certificate can keep few streams of public services open, and others any number', async () => {
  const connections = LIMITS.connectionsMax / 2
  const anonymous = await Promise.all(Array.from({ length: connections }, () => client(false)))
  const streams = anonymous.map((each) => each.call('Public').send(Buffer.from('a')).read())
  await until(() => port.figures.calls === 1)
  const refused = await Promise.any(streams.map(({ status }) => status))
  assert.match(refused, /^UNIMPLEMENTED clients without a certificate have 1 streams open/)
  const check = anonymous[0]!.call('Bytes').send(Buffer.from('1')).end().read()
  assert.equal(await check.status, 'OK OK')

  const known = await client(true)
  for (let k = 0; k < connections; k++) known.call('Public').send(Buffer.from('a')).read()
  await until(() => port.figures.calls === 1 + connections)

  for (const each of anonymous) each.destroy()
  await until(() => port.figures.calls === connections)
  const next = await client(false)
  next.call('Public').send(Buffer.from('a')).read()
  await until(() => port.figures.calls === 1 + connections)
  for (const each of [known, next]) each.destroy()
})
