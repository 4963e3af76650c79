/** Prints the groups, of those in its arguments, with which a client can connect to a port with TLS. */
import { rm } from 'node:fs/promises'
import { connect } from 'node:tls'
import { openSocket } from '../../../scripts/attack/raw-http2.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { TestCertificates } from '../../tls/certificates.js'
import { TestPort } from './test-port.js'

const certificates = await TestCertificates.create()
const credentials = new CredentialFiles(await certificates.issue())
const port = await TestPort.start({}, { credentials })
const { ca, cert, key } = credentials.current()
for (const group of process.argv.slice(2)) {
  const options = { ca, cert, key, ecdhCurve: group, checkServerIdentity: () => undefined }
  const socket = connect({ ...options, socket: await openSocket(port.address) })
  const isAccepted = await new Promise((resolve) => {
    socket.on('secureConnect', () => resolve(true)).on('error', () => resolve(false))
  })
  socket.destroy()
  if (isAccepted) console.log(group)
}
await port.stop()
await rm(certificates.root, { recursive: true })
