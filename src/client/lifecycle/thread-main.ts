import { parentPort, workerData } from 'node:worker_threads'
import { readTokenFile } from '../../platform/input/tokens.js'
import { createConnector } from '../connection/connector.js'
import type { Connector } from '../ports.js'
import { BackgroundRenewer } from '../renewal/background-renewer.js'
import { OwnerClock } from '../renewal/owner-clock.js'
import {
  RETIRED,
  type RenewerMessage,
  type RenewerNews,
  type RenewerThreadData,
} from '../renewal/renewer-messages.js'
import { processClock } from '../system.js'
import { THREADS_SHARE_CLOCK } from '../time/boot-time.js'

/**
 * An idle thread exits after this time. Otherwise a test runner that reloads the client for each file would
 * accumulate threads.
 */
const IDLE_MS_MAX = 5_000

interface CoveredSession {
  readonly renewer: BackgroundRenewer
  token: string
}

renew(workerData)

function renew({ sessionCount }: RenewerThreadData): void {
  const ownerClock = THREADS_SHARE_CLOCK ? undefined : new OwnerClock()
  const sessions = new Map<number, CoveredSession>()
  const idle = setTimeout(() => {
    if (Atomics.compareExchange(sessionCount, 0, 0, RETIRED) === 0) process.exit()
  }, IDLE_MS_MAX)

  const start = ({ number, config, credentials }: RenewerNews & { readonly kind: 'start' }): void => {
    const { tls, protocol, token, tokenFile } = credentials
    const currentToken = async (): Promise<string> => (tokenFile ? readTokenFile(tokenFile) : session.token)
    let connector: Connector | undefined
    const ports = {
      clock: ownerClock ?? processClock,
      get connector(): Connector {
        connector ??= createConnector(tls, token || tokenFile ? currentToken : '', protocol)
        return connector
      },
    }
    const session = { renewer: new BackgroundRenewer(ports, config, () => stop(number)), token }
    sessions.set(number, session)
  }
  const stop = (number: number): void => {
    sessions.get(number)!.renewer.stop()
    sessions.delete(number)
    if (Atomics.sub(sessionCount, 0, 1) === 1) idle.refresh()
  }

  parentPort?.on('message', ({ sentMs, news }: RenewerMessage) => {
    ownerClock?.learn(sentMs)
    if (news?.kind === 'start') return start(news)
    const session = news && sessions.get(news.number)
    if (news === undefined || session === undefined) return
    if (news.kind === 'route') session.renewer.learn(news.route)
    else if (news.kind === 'token') session.token = news.token
    else stop(news.number)
  })
}
