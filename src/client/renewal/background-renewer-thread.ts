import { Worker } from 'node:worker_threads'
import type { ConnectOptions } from '../options.js'
import type { BackgroundRenewerOwner, BackgroundRenewerThread } from '../ports.js'
import { RENEWER_SCRIPT } from './background-renewer-script.js'
import type { Heartbeat, RenewalConfig } from './renewal-config.js'

export interface RenewerThreadData {
  readonly config: RenewalConfig
  /** See `ConnectOptions`. */
  readonly tls: string | undefined
  /** `ask`: the owner has a function for it. */
  readonly token: string | undefined | { readonly ask: true }
}

/** Sent to the thread. */
export type RenewerMessage = Heartbeat | { readonly token: string }
/** Sent by the thread. */
export type RenewerReport = 'ready' | 'ask for a token'

/** Runs it in a worker thread, with an event loop and connections of its own, which starts even if the event loop here is blocked. */
export function startBackgroundRenewer(
  config: RenewalConfig,
  owner: BackgroundRenewerOwner,
  { tls, token }: Pick<ConnectOptions, 'tls' | 'token'> = {},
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
        token: typeof token === 'function' ? { ask: true } : token,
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
  // If this fails, the thread continues with the token that it has.
  const sendToken = async (): Promise<void> => {
    if (typeof token === 'function') worker.postMessage({ token: await token() } satisfies RenewerMessage)
  }
  worker.on('message', (report: RenewerReport) => {
    if (isOver) return
    if (report === 'ready') owner.renewerReady()
    else sendToken().catch(() => undefined)
  })
  worker.on('error', (error) => ended(String(error)))
  worker.on('exit', (code) => ended(`exit code ${code}`))
  return {
    send: (heartbeat) => worker.postMessage(heartbeat),
    stop: () => {
      isOver = true
      void worker.terminate()
    },
  }
}
