import { LockkeeperError, quote } from '../errors.js'
import type { Held } from '../handles/held.js'

export interface Liveness {
  /** @throws LockLostError if the claim is `lost`; a `LockkeeperError` `NOT_CONNECTED` if it is `unsure` */
  readonly check: () => void
  /** A request handler for node:http and Express. It responds with 200, or with 503 and the reason. */
  readonly handler: (request: unknown, response: { statusCode: number; end(body: string): unknown }) => void
}

/**
 * Creates a liveness probe that fails while the current claim cannot be renewed, so that a supervisor ends a
 * leader that does not stop. It passes while there is no claim, so an outage restarts no candidate.
 *
 * @param current returns the claim that the program acts on, if any
 */
export function liveness(current: () => Held | null | undefined): Liveness {
  const check = (): void => {
    const held = current()
    const state = held?.state
    if (state === 'lost') held!.assertHeld()
    if (state !== 'unsure') return
    throw new LockkeeperError(
      'NOT_CONNECTED',
      `${quote(held!.names)} cannot be renewed; check the connection to the cluster`,
    )
  }
  return {
    check,
    handler(_, response) {
      try {
        check()
      } catch (error) {
        response.statusCode = 503
        return void response.end(`${error}\n`)
      }
      response.end('ok\n')
    },
  }
}
