import { parentPort, workerData } from 'node:worker_threads'
import { random } from '../../platform/random.js'
import { createConnector } from '../connector.js'
import { EXIT_MS_MAX, EXIT_OUTCOME, type ExitThreadData } from '../shutdown/exit-thread-data.js'
import { sendLastRequests } from '../shutdown/last-requests.js'
import { processClock } from '../system.js'
import { THREADS_SHARE_CLOCK } from '../time/boot-time.js'
import { BackgroundRenewer } from './background-renewer.js'
import type { RenewerMessage, RenewerThreadData } from './background-renewer-thread.js'
import { OwnerClock } from './owner-clock.js'

/** The client has one script for its threads, because a package contains a copy of its libraries for each. */
if ('last' in workerData) void sendAtExit(workerData)
else renew(workerData)

/** The thread that `startBackgroundRenewer` starts. It runs until it is terminated. */
function renew({ config, tls, token, protocol }: RenewerThreadData): void {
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
}

/** The thread that `startExitThread` starts. It ends with the process. */
async function sendAtExit({ last, outcome, tls, token, protocol }: ExitThreadData): Promise<void> {
  try {
    const connector = createConnector(tls, token, protocol)
    await sendLastRequests({ clock: processClock, connector, random }, last, EXIT_MS_MAX)
    Atomics.store(outcome, 0, EXIT_OUTCOME.sent)
  } catch {
    Atomics.store(outcome, 0, EXIT_OUTCOME.failed)
  }
  Atomics.notify(outcome, 0)
}
