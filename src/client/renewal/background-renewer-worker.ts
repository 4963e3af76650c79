import { parentPort, workerData } from 'node:worker_threads'
import { createConnector } from '../connector.js'
import { processClock } from '../system.js'
import { BackgroundRenewer } from './background-renewer.js'
import type { RenewerMessage, RenewerThreadData } from './background-renewer-thread.js'

/** The thread that `startBackgroundRenewer` starts. It runs until it is terminated. */
const { config, tls, token, protocol } = workerData as RenewerThreadData

let receivedFirst: (token: string) => void
let newestToken = new Promise<string>((resolve) => {
  receivedFirst = resolve
})

const connector = createConnector(tls, typeof token === 'object' ? () => newestToken : token, protocol)
const renewer = new BackgroundRenewer({ clock: processClock, connector }, config, () =>
  parentPort?.postMessage('ready'),
)
parentPort?.on('message', (message: RenewerMessage) => {
  if (!('token' in message)) return renewer.heartbeat(message)
  receivedFirst(message.token)
  newestToken = Promise.resolve(message.token)
})
