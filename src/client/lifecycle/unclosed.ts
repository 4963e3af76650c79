import { Socket } from 'node:net'
import type { Keeper } from '../keeper.js'

const CHECK_MS = 2_000
/**
 * This many checks in a row must find the process idle, because a check cannot see work in Node's thread
 * pool.
 */
const IDLE_CHECKS = 3
/** With more keepers than this, the check is skipped, because it would delay their renewals. */
const KEEPERS_MAX = 100
const WARNING =
  'only an open keeper keeps this process running, with all locks that it holds; call keeper.close(), or declare it with "await using"'

const keepers = new Set<Keeper>()
let timer: NodeJS.Timeout | undefined

/** Warns once if the program seems to have finished without closing its keepers. */
export function warnIfNeverClosed(keeper: Keeper): void {
  if (keepers.size === 0) startChecking()
  keepers.add(keeper)
  // Forget the keeper when its session ends, so that it can be garbage collected.
  const stopListening = keeper.onEvent(({ kind }) => {
    if (kind !== 'closed' && kind !== 'lost') return
    stopListening()
    keepers.delete(keeper)
    if (keepers.size === 0) clearInterval(timer)
  })
}

function startChecking(): void {
  let idleChecks = 0
  timer = setInterval(() => {
    idleChecks = isIdle() ? idleChecks + 1 : 0
    if (idleChecks < IDLE_CHECKS) return
    clearInterval(timer)
    process.emitWarning(WARNING, { code: 'LOCKKEEPER_NOT_CLOSED' })
  }, CHECK_MS).unref()
}

function isIdle(): boolean {
  if (keepers.size > KEEPERS_MAX) return false
  // A program that handles these signals means to hold its locks until it is asked to end.
  if (process.listenerCount('SIGTERM') + process.listenerCount('SIGINT') > 0) return false
  const sessions = [...keepers].map(({ session }) => session)
  if (sessions.some(({ isWaiting, address }) => isWaiting || address === undefined)) return false
  const outputs = [process.stdout, process.stderr].filter((output) => output instanceof Socket)
  const terminals = outputs.filter(({ isTTY }) => isTTY).length
  const expected: Record<string, number> = {
    Timeout: sessions.length,
    TCPSocketWrap: new Set(sessions.map(({ address }) => address)).size,
    TTYWrap: terminals,
    PipeWrap: outputs.length - terminals,
  }
  return process.getActiveResourcesInfo().every((kind) => kind in expected && expected[kind]!-- > 0)
}
