import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper } from '../../../../../src/client/index.js'
import { connectAlone } from '../../own-connection.js'
import { TTL_MS } from './drive.js'

const OPENERS = 256
const OPENING_MS_MAX = 180_000

/**
 * Connects keepers with one lock each, which renew their sessions as those of any program do. Each opener stops at its first
 * failure, as when the nodes accept no more sessions. Resolves with a function that counts the live ones.
 */
export async function openIdleSessions(
  addresses: string,
  count: number,
  spreadMs: number,
): Promise<() => number> {
  const keepers: Keeper[] = []
  const beganMs = performance.now()
  const endMs = beganMs + OPENING_MS_MAX
  let begun = 0
  const open = async (index: number): Promise<void> => {
    const waitMs = beganMs + (index * spreadMs) / count - performance.now()
    if (waitMs > 0) await sleep(waitMs)
    const keeper = await (spreadMs > 0
      ? connectAlone(addresses, TTL_MS)
      : connect(addresses, { ttlMs: TTL_MS, label: 'bench' }))
    await keeper.lock(`${process.pid}/idle/${index}`)
    keepers.push(keeper)
  }
  const opener = async (): Promise<void> => {
    try {
      while (begun < count && performance.now() < endMs) await open(begun++)
    } catch (error) {
      console.error(`after ${keepers.length} sessions: ${error}`)
    }
  }
  await Promise.all(Array.from({ length: OPENERS }, opener))
  // Only a request opens a new session, so one that was lost stays lost.
  return () => keepers.filter(({ session }) => session.state !== 'lost').length
}
