import { RefusedError, UnreachableError } from '../../client/errors.js'
import type { Problem } from '../../client/ports.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ClientIdentity } from '../../service/client-identity.js'
import type { FrontEnd } from '../../service/front-end.js'
import type { Service } from '../../service/service.js'
import type { Process } from './process.js'

/** A node that clients can reach. */
export interface Serving {
  readonly process: Process
  readonly frontEnd: FrontEnd
  readonly service: Service
}

/** As the client sees it; undefined: the stream ended without a refusal. */
export function toProblem(refusal: unknown): Problem {
  if (refusal === undefined) return new UnreachableError('the node ended the stream')
  if (refusal instanceof RefusalError) return new RefusedError(refusal.code, refusal.message)
  return new RefusedError('INTERNAL', String(refusal))
}

/** Sees unary calls and watches. */
export interface CallObserver {
  /** A client calls a node. The result is called with each response, or with the error. */
  called(principal: ClientIdentity, method: string, request: unknown): (answer: unknown) => void
}

/** A node without sockets. */
export const NO_PORTS = () => ({
  clientPort: undefined,
  peerPort: undefined,
  descriptorsMax: 0,
  certificateExpiresMs: 0,
})
