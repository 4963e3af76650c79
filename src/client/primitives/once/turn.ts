import { KEY_SUFFIXES } from '../../../protocol/once-keys.js'
import { KeeperClosedError, RefusedError } from '../../errors.js'
import type { ClientContext } from '../../session/context.js'
import { currentOrigin } from '../../work/lock-context.js'
import { abortErrorOf } from '../../work/outcome.js'
import { heldOf } from '../acquire.js'
import { type ScopedRequest, toAcquireRequest } from '../claim-options.js'
import type { CutOffCause } from '../handle-state.js'
import { HeldClaim, releaseQuietly } from '../held.js'
import type { WaitOptions } from '../wait-options.js'
import { descriptionName } from './description.js'
import { storeResult, takeTurn } from './once-claim.js'
import { lookUp, notDoneName, settledName } from './settlement.js'
import { MARKERS } from './stored-result.js'

/**
 * This lock is held during work that runs at most once. A holder that is lost leaves it in cooldown, which tells the next holder of the key
 * that the work was started. The key itself stays free, so the lost holder can still store its result.
 */
export function runningName(key: string): string {
  return key + KEY_SUFFIXES.running
}

/** The handle of that lock. */
class RunningMark extends HeldClaim {
  hasWorkBegun = false

  get hasDescription(): boolean {
    return this.names.length > 1
  }

  /** Keeps later callers from running the work. Never rejects: if the cluster has no room for the cooldown, the mark is still held. */
  async startCooldown(): Promise<void> {
    await this.releaseWith({ cooldownMs: this.request.lockDelayMs }).catch(() => undefined)
  }

  /** Work that has begun must not run again, however its keeper ends. */
  override cooldownWhenCutOff(cause: CutOffCause): number {
    return this.hasWorkBegun ? this.request.lockDelayMs : super.cooldownWhenCutOff(cause)
  }
}

/** One caller's claims for a key of `once()`: `take` them, and then `store` or `giveUp`. */
export class OnceTurn {
  readonly #context: ClientContext
  readonly #key: string
  readonly #ttlMs: number
  readonly #description: string
  #request: ScopedRequest
  #running: RunningMark | null = null
  /** True if the key has the marker `(unknown)`, and an operator has let the work run again. */
  #isRerun = false

  constructor(context: ClientContext, request: ScopedRequest, ttlMs: number, description = '') {
    this.#context = context
    this.#key = request.names[0]!
    this.#request = request
    this.#ttlMs = ttlMs
    this.#description = description
  }

  /** Resolves with the claim for the work, or with a stored result or marker. Rejects as `keeper.lock()` does. */
  async take(isStrict: boolean, waiting: Pick<WaitOptions, 'signal'>): Promise<HeldClaim | string> {
    const [context, key, first] = [this.#context, this.#key, this.#request]
    const settled = async () => (await lookUp(context, settledName(key), waiting))?.data ?? MARKERS.unknown
    let turn = await takeTurn(context, first, waiting)
    const marker = turn.stored?.data === MARKERS.unknown ? turn.stored : undefined
    if (marker !== undefined) {
      if (!(await lookUp(context, notDoneName(key, marker.token), waiting))) return await settled()
      this.#isRerun = true
      this.#request = { ...first, ...settledName(key) }
      turn = await takeTurn(context, this.#request, waiting)
    }
    if (turn.stored !== undefined) return turn.stored.data
    const { held } = turn
    if (!isStrict && !this.#isRerun) return held
    try {
      const isMarked = await this.#markRunning(held.token)
      // If the marker has expired meanwhile, another caller may have run the work.
      if (isMarked && (!marker || (await lookUp(context, first, waiting))?.token === marker.token)) {
        held.assertHeld()
        if (waiting.signal?.aborted) throw abortErrorOf(waiting.signal)
        // A closing keeper may have stopped to admit strict work since the mark was granted.
        if (!context.shutdown.admits({ purpose: 'mark', origin: currentOrigin() }))
          throw new KeeperClosedError()
        // The work may hang for ever, and the mark must not wait for it.
        if (first.maxHoldMs !== undefined)
          held.signal.addEventListener('abort', () => {
            const { maxHoldMs } = held.signal.reason
            if (maxHoldMs !== undefined) this.#running?.endOverdue(maxHoldMs)
          })
        this.#running!.hasWorkBegun = true
        return held
      }
    } catch (error) {
      await this.giveUp(held)
      throw error
    }
    await this.giveUp(held)
    return await settled()
  }

  /** Lets the next caller run the work. */
  async giveUp(held: HeldClaim): Promise<void> {
    await Promise.all([releaseQuietly(this.#running), releaseQuietly(held)])
  }

  /** Resolves as `storeResult` does, when the mark is released too: the process may exit or be frozen next. */
  async store(held: HeldClaim, data: string): Promise<boolean> {
    const storing = () => storeResult(this.#context, this.#request, held, data, this.#ttlMs)
    if (!this.#isRerun) {
      const isStored = await storing()
      // A closed keeper has stopped trying, so only the mark shows that the work has run.
      if (!isStored && this.#context.shutdown.closed.aborted) void this.#running?.startCooldown()
      else {
        // The marker has no text, so the cooldown keeps the description.
        if (data === MARKERS.unknown && this.#running?.hasDescription) await this.#running.startCooldown()
        await releaseQuietly(this.#running)
      }
      return isStored
    }
    // The cooldown outlasts the key's marker, and unlike a second marker it can be settled again.
    void this.#running?.startCooldown()
    return await (data === MARKERS.unknown ? releaseQuietly(held).then(() => true) : storing())
  }

  async #markRunning(token: number): Promise<boolean> {
    const mark = runningName(this.#key)
    const description = descriptionName(this.#key, token, this.#description)
    try {
      if (description !== undefined) return await this.#acquireMark([mark, description])
    } catch (error) {
      // A quota or a role may allow the mark alone. The work matters more than its description.
      if (!(error instanceof RefusedError && ['LIMIT', 'PERMISSION_DENIED'].includes(error.code))) throw error
    }
    return await this.#acquireMark([mark])
  }

  async #acquireMark(names: readonly string[]): Promise<boolean> {
    const options = { ifAvailable: true }
    const request = toAcquireRequest(names, options, { lockDelayMs: this.#ttlMs })
    request.purpose = 'mark'
    this.#running = heldOf(await this.#context.acquire(RunningMark, request, options))
    return this.#running !== null
  }
}
