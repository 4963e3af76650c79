import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Samples this thread for `ms`, or until `signal` is aborted. Resolves with the JSON of a `.cpuprofile` file.
 * It opens no port for a debugger.
 */
export async function cpuProfile(ms: number, signal: AbortSignal): Promise<string> {
  // The import is dynamic, because Node.js can be built without the inspector.
  const { Session } = await import('node:inspector/promises')
  const session = new Session()
  session.connect()
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.start')
    await sleep(ms, undefined, { signal }).catch(() => undefined)
    const { profile } = await session.post('Profiler.stop')
    return JSON.stringify(profile)
  } finally {
    session.disconnect()
  }
}
