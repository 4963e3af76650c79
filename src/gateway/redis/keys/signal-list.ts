/**
 * python-redis-lock wakes the waiters for `lock:NAME` through the list `lock-signal:NAME`. That list is not
 * stored here: a release skips it, and `BLPOP` waits until the lock is free.
 */
import { ABSENT } from '../../../protocol/key-calls.js'
import { notForLocks } from '../errors.js'
import type { CommandWords } from '../resp/command-reader.js'
import { NULL_ARRAY, RespError, type RespReply } from '../resp/reply.js'
import { nameOfKey } from './arguments.js'
import type { KeyAccess } from './key-access.js'

const SIGNAL = 'lock-signal:'
const TIMER_MS_MAX = 2 ** 31 - 1
const SKIPPED: ReadonlySet<string> = new Set(['DEL', 'LPUSH', 'PEXPIRE', 'EXPIRE'])

export function isSignalOf(lockKey: string, key: string): boolean {
  return key.startsWith(SIGNAL) && lockKeyOf(key) === lockKey
}

/** True if a script's command changes only this lock's signal list. */
export function signals(lockKey: string, [command, key = '', ...rest]: CommandWords): boolean {
  const verb = command.toUpperCase()
  return isSignalOf(lockKey, key) && SKIPPED.has(verb) && (verb !== 'DEL' || rest.length === 0)
}

function lockKeyOf(signal: string): string {
  return `lock:${signal.slice(SIGNAL.length)}`
}

export class SignalWaits {
  readonly #wakes = new Set<() => void>()
  #isEnding = false

  /**
   * Wakes all waiters, so that none keeps the connection open. A client that is woken early just tries again.
   */
  readonly end = (): void => {
    this.#isEnding = true
    for (const wake of this.#wakes) wake()
  }

  async wait(
    [, key = '', seconds = '', ...rest]: CommandWords,
    access: KeyAccess,
    database: number,
  ): Promise<RespReply> {
    if (!key.startsWith(SIGNAL) || rest.length > 0)
      throw notForLocks('BLPOP works only for one lock of python-redis-lock')
    if (!/^\d+(\.\d+)?$/.test(seconds)) throw new RespError('ERR timeout is not a float or out of range')
    const timeoutMs = Math.min(Number(seconds) * 1_000, TIMER_MS_MAX)
    let stop = (): void => undefined
    return await new Promise<RespReply>((resolve, reject) => {
      const wake = (): void => resolve([key, '1'])
      if (this.#isEnding) return wake()
      const cancel = access.follow([nameOfKey(lockKeyOf(key), database)], {
        onSnapshot: ({ keys }) => keys[0]!.modRevision === ABSENT && wake(),
        onEnd: reject,
      })
      const timer = timeoutMs > 0 ? setTimeout(resolve, timeoutMs, NULL_ARRAY) : undefined
      this.#wakes.add(wake)
      stop = () => {
        cancel()
        clearTimeout(timer)
        this.#wakes.delete(wake)
      }
    }).finally(() => stop())
  }
}
