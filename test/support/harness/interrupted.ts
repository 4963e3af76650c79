import { once } from 'node:events'

/** Returns work that calls `begun`, and fails when its signal is aborted. A close then leaves its strict key unknown. */
export function failsAtItsSignal(begun: (value?: unknown) => void) {
  return async ({ signal }: { readonly signal: AbortSignal }): Promise<never> => {
    begun()
    await once(signal, 'abort')
    throw new Error('interrupted')
  }
}
