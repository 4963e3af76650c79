import type { Worker } from 'node:worker_threads'
import { messageOf } from '../../platform/error-message.js'
import { shareValue } from '../copies.js'
import type { BackgroundRenewal, RenewalConfig } from '../ports.js'
import { bootTimeMs } from '../time/boot-time.js'
import type {
  RenewerCredentials,
  RenewerMessage,
  RenewerNews,
  RenewerThreadData,
} from './renewer-messages.js'
import { startWorker } from './start-worker.js'

/**
 * The longest interval between refreshes of the thread's token. Nodes accept a token for ten seconds after it
 * expires.
 */
const TOKEN_AGE_MS_MAX = 5_000

interface RenewerThread extends RenewerThreadData {
  readonly worker: Worker
}

interface ProcessRenewer {
  thread?: RenewerThread | undefined
  lastNumber: number
  hasFailed: boolean
}

/**
 * All copies of the client share the thread. Change this name whenever `RenewerMessage` or the memory layout
 * of a lease changes.
 */
const shared = shareValue<ProcessRenewer>('backgroundRenewer.2', { lastNumber: 0, hasFailed: false })

/**
 * Hands a session to the renewer thread, which does not keep the process running. Returns undefined if no
 * thread can be started. `onFailure` is called at most once per process.
 *
 * @param askToken the program's token function, if it has one
 */
export function renewInBackground(
  config: RenewalConfig,
  credentials: RenewerCredentials,
  askToken: (() => Promise<string>) | undefined,
  onFailure: (problem: string) => void,
  isInUse: () => boolean,
): BackgroundRenewal | undefined {
  const worker = workerForSession(onFailure)
  if (worker === undefined) return undefined
  const number = ++shared.lastNumber
  tell(worker, { kind: 'start', number, config, credentials })
  const sendToken = (token: string): void => tell(worker, { kind: 'token', number, token })
  const fresh = askToken && keepFresh(credentials.token, config, askToken, sendToken, isInUse)
  return {
    learn: (route) => tell(worker, { kind: 'route', number, route }),
    onClaim: () => fresh?.onClaim(),
    stop: () => {
      clearInterval(fresh?.timer)
      tell(worker, { kind: 'stop', number })
    },
  }
}

function workerForSession(onFailure: (problem: string) => void): Worker | undefined {
  if (shared.hasFailed) return undefined
  if (shared.thread !== undefined && Atomics.add(shared.thread.sessionCount, 0, 1) >= 0)
    return shared.thread.worker
  const fail = (error: unknown): void => {
    if (!shared.hasFailed) onFailure(messageOf(error))
    shared.hasFailed = true
  }
  try {
    shared.thread = startThread(fail)
    return shared.thread.worker
  } catch (error) {
    return void fail(error)
  }
}

function startThread(fail: (error: unknown) => void): RenewerThread {
  const sessionCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)).fill(1)
  const worker = startWorker({ sessionCount } satisfies RenewerThreadData)
  // Send the time again once the thread runs. Earlier messages were delayed by its start-up, so its clock
  // estimate lags.
  worker.once('online', () => tell(worker)).on('error', fail)
  worker.once(
    'exit',
    (code) => Atomics.load(sessionCount, 0) < 0 || fail(`it has ended with the code ${code}`),
  )
  worker.unref()
  return { worker, sessionCount }
}

function tell(worker: Worker, news?: RenewerNews): void {
  worker.postMessage({ sentMs: bootTimeMs(), news } satisfies RenewerMessage)
}

/**
 * Keeps the thread's token fresh while the session is in use, because the token function cannot run once the
 * event loop is blocked.
 */
function keepFresh(
  first: string,
  { ttlMs, maxStallMs }: RenewalConfig,
  ask: () => Promise<string>,
  send: (token: string) => void,
  isInUse: () => boolean,
): { readonly timer: NodeJS.Timeout; onClaim(): void } {
  let expiryMs = expiryOf(first)
  let isStale = false
  const refresh = async (): Promise<void> => {
    isStale = false
    // Yield first, so that the program's token function does not run in the middle of a request.
    await Promise.resolve()
    if (expiryMs > Date.now() + maxStallMs + TOKEN_AGE_MS_MAX) return
    const token = await ask()
    expiryMs = expiryOf(token)
    send(token)
  }
  const refreshIfStale = (): void => void (isStale && refresh().catch(() => undefined))
  const check = (): void => {
    isStale = true
    if (isInUse()) refreshIfStale()
  }
  return { timer: setInterval(check, Math.min(ttlMs / 3, TOKEN_AGE_MS_MAX)).unref(), onClaim: refreshIfStale }
}

/** Returns the expiry of a JSON web token in Unix ms, or 0 if it is unknown. */
function expiryOf(token: string): number {
  try {
    return JSON.parse(Buffer.from(token.split('.')[1]!, 'base64url').toString()).exp * 1_000 || 0
  } catch {
    return 0
  }
}
