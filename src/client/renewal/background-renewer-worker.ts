import { parentPort, workerData } from 'node:worker_threads'
import { createConnector } from '../connector.js'
import { processClock } from '../system.js'
import { THREADS_SHARE_CLOCK } from '../time/boot-time.js'
import { BackgroundRenewer } from './background-renewer.js'
import type { RenewerMessage, RenewerThreadData } from './background-renewer-thread.js'
import { OwnerClock } from './owner-clock.js'

/** The thread that `startBackgroundRenewer` starts. It runs until it is terminated. */
const { config, tls, token, protocol } = workerData as RenewerThreadData

let receivedFirst: (token: string) => void
let newestToken = new Promise<string>((resolve) => {
  receivedFirst = resolve
})

const connector = createConnector(tls, typeof token === 'object' ? () => newestToken : token, protocol)
const ownerClock = THREADS_SHARE_CLOCK ? undefined : new OwnerClock(config.sentMs)
const renewer = new BackgroundRenewer({ clock: ownerClock ?? processClock, connector }, config, () =>
  parentPort?.postMessage('ready'),
)
parentPort?.on('message', (message: RenewerMessage) => {
  if ('sentMs' in message) ownerClock?.learn(message.sentMs)
  if ('topology' in message) renewer.heartbeat(message)
  if (!('token' in message)) return
  receivedFirst(message.token)
  newestToken = Promise.resolve(message.token)
})
