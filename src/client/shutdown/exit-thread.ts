import { startWorker } from '../renewal/start-worker.js'
import { EXIT_MS_MAX, EXIT_OUTCOME, type ExitThreadData } from './exit-thread-data.js'

/**
 * An exiting process has no event loop, so another thread sends its last requests. Returns a function that blocks until they are
 * answered, or `EXIT_MS_MAX` have passed since this call, and says whether they were.
 */
export function startExitThread(data: Omit<ExitThreadData, 'outcome'>): () => boolean {
  const untilMs = performance.now() + EXIT_MS_MAX
  const outcome = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  try {
    startWorker({ ...data, outcome } satisfies ExitThreadData)
  } catch {
    return () => false
  }
  return () => {
    Atomics.wait(outcome, 0, EXIT_OUTCOME.pending, Math.max(0, untilMs - performance.now()))
    return Atomics.load(outcome, 0) === EXIT_OUTCOME.sent
  }
}
