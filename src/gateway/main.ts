/** The gateway process. The core starts it, with the link between them as file descriptor 3. */
import { Socket } from 'node:net'

const LINK_DESCRIPTOR = 3

// Ignore signals: terminals and init systems send them to both processes, and the core decides when the
// gateway ends.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGQUIT', 'SIGHUP', 'SIGUSR1'])
  process.on(signal, () => undefined)

const link = new Socket({ fd: LINK_DESCRIPTOR })
for (const event of ['end', 'error']) link.on(event, () => process.exit())

// This is the bundle of gateway.ts: see `imports` in package.json.
const { Gateway } = await import('#gateway')
new Gateway(link)
