/**
 * Proves that one function awaits another, by reading the async stack trace
 * (https://v8.dev/docs/stack-trace-api). The async context would only show where a call was started. The
 * trace ends at a callback or at a promise with several consumers, so it can miss a wait, but never invents
 * one.
 */
import { randomUUID } from 'node:crypto'
import { runInThisContext } from 'node:vm'
import { afterMicrotasks } from '../time/microtasks.js'

/** A function with a unique name, which can be recognized in a stack trace. */
export class AwaitingFrame {
  readonly name = `lend_${randomUUID().replaceAll('-', '')}`
  /**
   * Bun ignores an assigned function name in stack traces, so for Bun the name is compiled into the source.
   */
  readonly run: (work: () => unknown) => Promise<unknown> =
    'bun' in process.versions
      ? runInThisContext(`(async function ${this.name}(work) { return await work() })`)
      : Object.defineProperty(async (work: () => unknown) => await work(), 'name', { value: this.name })
}

/** Resolves with the names of the functions that await the caller. */
export async function awaitingNames(): Promise<ReadonlySet<string | null>> {
  // Let the callers reach their `await` first.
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
