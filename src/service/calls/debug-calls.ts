import { LOG_LEVELS, PROFILE_MS_MAX } from '../../platform/debugging.js'
import { memberName } from '../../platform/member-id.js'
import {
  type GetDiagnosticsRequest,
  type GetDiagnosticsResponse,
  LockkeeperService,
  type SetLogLevelRequest,
  type SetLogLevelResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CALLER_LEFT, RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { encodedInStep } from '../requests/call-step.js'
import type { ServedClients } from '../served-clients.js'

/** Collects what the process of a node knows about itself. `signal` ends the profile early. */
export type Diagnose = (profileMs: number, signal: AbortSignal) => Promise<GetDiagnosticsResponse>

/**
 * The calls for finding out what is wrong with this node, by name. They are needed most when there is no leader, so they are checked
 * against the access policy that this node has; if that may be old, a client with a name needs `admin`.
 * Each rejects with a `RefusalError`.
 */
export class DebugCalls {
  readonly #servedClients: ServedClients
  readonly #diagnose: Diagnose | undefined
  #isCollecting = false

  /** A simulated node has no `diagnose`. */
  constructor(servedClients: ServedClients, diagnose: Diagnose | undefined) {
    this.#servedClients = servedClients
    this.#diagnose = diagnose
  }

  readonly setLogLevel = async (
    { nodeId, level }: SetLogLevelRequest,
    caller: Caller,
  ): Promise<SetLogLevelResponse> => {
    this.#check(caller, nodeId)
    if (!LOG_LEVELS.some((known) => known === level))
      throw new RefusalError('INVALID', `level must be one of ${LOG_LEVELS.join(', ')}`)
    const { logger } = this.#servedClients.context
    const previousLevel = logger.level
    logger.warn({ from: previousLevel, to: level, by: caller.principal.name }, 'changing the log level')
    logger.level = level
    return { previousLevel }
  }

  readonly getDiagnostics = async (
    { nodeId, profileMs }: GetDiagnosticsRequest,
    caller: Caller,
  ): Promise<Buffer> => {
    this.#check(caller, nodeId)
    if (profileMs > PROFILE_MS_MAX)
      throw new RefusalError('INVALID', `profile_ms must be at most ${PROFILE_MS_MAX}`)
    if (this.#diagnose === undefined)
      throw new RefusalError('UNSUPPORTED', 'a simulated node has no diagnostics')
    if (this.#isCollecting)
      throw new RefusalError('BUSY', 'this node is collecting diagnostics for another call; try again later')
    const end = new AbortController()
    const refuse = (refusal: RefusalError): void => end.abort(refusal)
    const leave = this.#servedClients.enter({ needsLeader: false, principal: caller.principal, refuse })
    caller.onGone(() => refuse(CALLER_LEFT))
    this.#isCollecting = true
    try {
      this.#servedClients.context.logger.info(
        { profileMs, by: caller.principal.name },
        'collecting diagnostics',
      )
      const diagnostics = await this.#diagnose(profileMs, end.signal)
      end.signal.throwIfAborted()
      // Before the next call may begin: only encoded responses count towards the limits of the port.
      const { readQueue } = this.#servedClients.context
      return await encodedInStep(readQueue, caller, LockkeeperService.getDiagnostics, () => diagnostics)
    } finally {
      this.#isCollecting = false
      leave()
    }
  }

  /** After a restart, a node may not know that access control is enabled. Clients without a name exist only without TLS. */
  #checkIfBehind({ principal }: Caller): void {
    if (this.#servedClients.isUpToDate || principal.name === '') return
    if (this.#servedClients.context.replica.machine.access.rules.decide(principal, 'admin', '').isAllowed)
      return
    const problem = 'this node has not caught up, and may not know the access policy'
    throw new RefusalError('NO_LEADER', `${problem}; use a certificate with the role admin`)
  }

  #check(caller: Caller, meant: number): void {
    caller.permission.check()
    this.#checkIfBehind(caller)
    const { nodeId } = this.#servedClients.context
    if (meant === 0 || meant === nodeId) return
    const problem = `this is node ${memberName(nodeId)}, not ${memberName(meant)}`
    throw new RefusalError('INVALID', `${problem}; connect to that node without a load balancer`)
  }
}
