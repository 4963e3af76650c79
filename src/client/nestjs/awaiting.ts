/**
 * Proves that one function waits for another. The asynchronous context cannot: it says only where a call came from. An asynchronous stack
 * trace is the chain of functions that await the running one (https://v8.dev/docs/stack-trace-api). The chain ends at a callback, and at a
 * promise with several consumers, so a wait can be missed, but not invented.
 */
import { randomUUID } from 'node:crypto'
import { runInThisContext } from 'node:vm'
import { afterMicrotasks } from '../time/microtasks.js'

/** A function whose frame has a name of its own. */
export class AwaitingFrame {
  readonly name = `lend_${randomUUID().replaceAll('-', '')}`
  /** Bun takes the name of a frame only from the source. */
  readonly run: (work: () => unknown) => Promise<unknown> =
    'bun' in process.versions
      ? runInThisContext(`(async function ${this.name}(work) { return await work() })`)
      : Object.defineProperty(async (work: () => unknown) => await work(), 'name', { value: this.name })
}

/** Resolves with the names of the functions that await the caller. */
export async function awaitingNames(): Promise<ReadonlySet<string | null>> {
  // The callers have yet to reach their `await`.
  await afterMicrotasks()
  const { prepareStackTrace, stackTraceLimit } = Error
  const names = new Set<string | null>()
  Reflect.set(Error, 'stackTraceLimit', Number.POSITIVE_INFINITY)
  Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: NodeJS.CallSite[]) => {
    for (const frame of frames) names.add(frame.getFunctionName())
  })
  void new Error().stack
  Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  return names
}
