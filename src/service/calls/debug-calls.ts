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

export type Diagnose = (profileMs: number, signal: AbortSignal) => Promise<GetDiagnosticsResponse>

/**
 * Handles the calls that debug this node. They must work without a leader, so they are checked against this
 * node's possibly outdated access policy: see `#checkIfBehind`.
 */
export class DebugCalls {
  readonly #servedClients: ServedClients
  readonly #diagnose: Diagnose | undefined
  #isCollecting = false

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
      // Encode before admitting the next call, because memory limits count only encoded responses.
      const { readQueue } = this.#servedClients.context
      return await encodedInStep(readQueue, caller, LockkeeperService.getDiagnostics, () => diagnostics)
    } finally {
      this.#isCollecting = false
      leave()
    }
  }

  /**
   * Requires `admin` while this node is behind, because it may not know yet that access control is enabled.
   * Clients without a name are exempt, since they exist only without TLS.
   */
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
