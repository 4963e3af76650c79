import { Worker } from 'node:worker_threads'
import type { ConnectOptions } from '../options.js'
import type { BackgroundRenewerOwner, BackgroundRenewerThread } from '../ports.js'
import { bootTimeMs } from '../time/boot-time.js'
import { RENEWER_SCRIPT } from './background-renewer-script.js'
import type { Heartbeat, RenewalConfig } from './renewal-config.js'

export interface RenewerThreadData {
  readonly config: RenewalConfig
  /** See `ConnectOptions`. */
  readonly tls: string | undefined
  readonly protocol: ConnectOptions['protocol']
  /** `isSent`: the owner has a function for it, and sends what that returns. */
  readonly token: string | undefined | { readonly isSent: true }
}

/** Sent to the thread. */
export type RenewerMessage = Heartbeat | Pick<Heartbeat, 'sentMs'> | { readonly token: string }

/** How old the token of the thread may be, in ms. Nodes accept a token for ten seconds beyond its expiry. */
const TOKEN_AGE_MS_MAX = 5_000

/** Runs it in a worker thread, with an event loop and connections of its own, which starts even if the event loop here is blocked. */
export function startBackgroundRenewer(
  config: RenewalConfig,
  owner: BackgroundRenewerOwner,
  { tls, token, protocol }: Pick<ConnectOptions, 'tls' | 'token' | 'protocol'> = {},
): BackgroundRenewerThread {
  let isOver = false
  const ended = (problem: string): void => {
    if (isOver) return
    isOver = true
    owner.renewerEnded(`the background renewer has ended: ${problem}`)
  }
  let worker: Worker
  try {
    // The program's own flags (loaders, a debugger, --input-type) are not meant for this thread.
    worker = new Worker(RENEWER_SCRIPT, {
      eval: typeof RENEWER_SCRIPT === 'string',
      workerData: {
        config,
        tls,
        protocol,
        token: typeof token === 'function' ? { isSent: true } : token,
      } satisfies RenewerThreadData,
      execArgv: [],
    })
  } catch (error) {
    queueMicrotask(() => ended(String(error)))
    return {
      send: () => undefined,
      stop: () => {
        isOver = true
      },
    }
  }
  let tokenDueMs = Number.NEGATIVE_INFINITY
  // A blocked owner cannot be asked, so the thread gets each token before it needs one.
  const sendToken = async (nowMs: number): Promise<void> => {
    if (typeof token !== 'function' || nowMs < tokenDueMs) return
    tokenDueMs = nowMs + Math.min(config.ttlMs / 3, TOKEN_AGE_MS_MAX)
    try {
      worker.postMessage({ token: await token() } satisfies RenewerMessage)
    } catch {
      // The thread keeps the token that it has, and the next heartbeat tries again.
      tokenDueMs = nowMs
    }
  }
  // Its only message says that it is ready.
  worker.on('message', () => {
    if (isOver) return
    // Earlier times have waited for the thread to start: see `OwnerClock`.
    worker.postMessage({ sentMs: bootTimeMs() } satisfies RenewerMessage)
    owner.renewerReady()
  })
  worker.on('error', (error) => ended(String(error)))
  worker.on('exit', (code) => ended(`exit code ${code}`))
  return {
    send: (heartbeat) => {
      worker.postMessage(heartbeat)
      void sendToken(heartbeat.sentMs)
    },
    stop: () => {
      isOver = true
      void worker.terminate()
    },
  }
}
