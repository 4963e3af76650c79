import { LockkeeperError, quote } from '../errors.js'
import type { Held } from '../handles/held.js'

export interface Liveness {
  /** @throws LockLostError if the claim is `lost`; a `LockkeeperError` `NOT_CONNECTED` if it is `unsure` */
  readonly check: () => void
  /** For node:http and Express: responds with 200, or with 503 and the reason. */
  readonly handler: (request: unknown, response: { statusCode: number; end(body: string): unknown }) => void
}

/**
 * A liveness probe that fails while this program acts on a leadership, or any other claim, that it cannot renew: its supervisor
 * then ends a leader that does not stop by itself. It passes while there is no claim, so an outage restarts no candidate.
 *
 * @param current the claim that the program acts on now, if any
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
