import { ClaimMode } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { callSafely } from '../../call-safely.js'
import { ConnectError } from '../../errors.js'
import { type ClaimOptions, toAcquireRequest } from '../../handles/claim-options.js'
import type { Held, ReleaseOutcome } from '../../handles/held.js'
import { HeldClaim } from '../../handles/held-claim.js'
import { assertKnown } from '../../known-options.js'
import type { ClaimInfo } from '../../reading/info.js'
import { type Subscriber, subscribe } from '../../reading/subscribe.js'
import type { ChangeEvent, WatchOptions } from '../../reading/watch.js'
import { RepeatedFailure } from '../../reports/repeated-failure.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'
import { holdInTerms } from '../elections/terms.js'

export type JoinOptions = Pick<ClaimOptions, 'label' | 'signal'>

export interface StayOptions extends Pick<ClaimOptions, 'label'> {
  /** Ends the membership. */
  readonly signal?: AbortSignal
  /**
   * Gets losses, outages and refusals, after which this program joins again. Without it, a refusal makes
   * `stay()` reject.
   */
  readonly onError?: (error: unknown) => void
}

/** An option of `stay()` that only the command line uses: a callback that gets each new membership. */
export const ON_JOINED: unique symbol = Symbol('onJoined')

export interface FollowedStay extends StayOptions {
  readonly [ON_JOINED]?: (membership: Held) => void
}

export interface GroupMember {
  /** The member's sequence number and fencing token. It is greater than that of every earlier member. */
  readonly token: number
  readonly data: string
  readonly session: number
  readonly label: string
}

/** An event of `Group.watch()`: first the list of members, and then each change. */
export type GroupEvent = MembersEvent | MemberEvent

export interface MembersEvent {
  readonly kind: 'members'
  /** All members, sorted by token. */
  readonly members: readonly GroupMember[]
  /**
   * True if changes may have been missed since the previous event, because no node was reachable for too
   * long.
   */
  readonly gap: boolean
  /** Pass this as `afterRevision` to resume after this event. */
  readonly revision: number
}

export interface MemberEvent {
  readonly kind: 'joined' | 'updated' | 'left'
  /** The member after the change. */
  readonly member: GroupMember
  /**
   * Why the member left: `released`, `expired`, `closed`, `cancelled` or `forced`. It is '' for other events.
   */
  readonly reason: ChangeEvent['reason']
  /** Pass this as `afterRevision` to resume after this event. */
  readonly revision: number
}

/** The handle of a member. `release()` and `leave()` are the same. */
export interface Membership extends Held {
  /** Replaces the data that others can see. */
  update(data: string): Promise<void>
  leave(): Promise<ReleaseOutcome>
}

/** A list of members, in order of arrival. A member leaves when its session ends. Joining never waits. */
export class Group {
  readonly name: string
  readonly #context: ClientContext

  constructor(context: ClientContext, name: string) {
    this.#context = context
    this.name = name
  }

  /** Joins at the end of the order. The membership's `token` is its sequence number. */
  async join(data = '', options: JoinOptions = {}): Promise<Membership> {
    assertKnown(options, { label: true, signal: true })
    const { label = '', signal } = options
    const request = toAcquireRequest(this.name, { label, data }, { mode: ClaimMode.MEMBER })
    return heldOf(
      await this.#context.acquire(HeldMembership, request, signal === undefined ? {} : { signal }),
    )!
  }

  /**
   * Joins, and rejoins at the end of the order after each loss, through outages of any length. Leaves and
   * resolves when `signal` is aborted or the keeper is closed. Rejects as `Election.lead()` does.
   */
  async stay(data = '', options: StayOptions = {}): Promise<void> {
    assertKnown(options, { label: true, signal: true, onError: true })
    const { label = '', [ON_JOINED]: onJoined = () => undefined } = options as FollowedStay
    const request = toAcquireRequest(this.name, { label, data }, { mode: ClaimMode.MEMBER })
    await holdInTerms(this.#context, request, 'failingMembership', onJoined, options)
  }

  /**
   * Resolves with all members, in order. The list is read in pages, so it may or may not reflect concurrent
   * changes.
   */
  async members(): Promise<GroupMember[]> {
    const members: GroupMember[] = []
    for await (const claim of this.#context.claims(this.name, 'members')) members.push(toMember(claim))
    return members
  }

  /** Resolves with the current members that joined before the member with this token, in order. */
  async ahead({ token }: { readonly token: number }): Promise<GroupMember[]> {
    const members: GroupMember[] = []
    for await (const claim of this.#context.claims(this.name, 'members')) {
      if (claim.token >= token) break
      members.push(toMember(claim))
    }
    return members
  }

  /**
   * Yields the members, and then each change, in order. With `afterRevision`, it yields only the changes. It
   * continues through outages as `keeper.watch()` does.
   */
  async *watch(options: WatchOptions = {}): AsyncGenerator<GroupEvent, void, undefined> {
    /** The tokens of the known members. Undefined at first if the watch resumes from `afterRevision`. */
    let known: Set<number> | undefined
    for await (const event of this.#context.watch(this.name, options)) {
      if (event.kind === 'state') {
        const { state, gap, revision } = event
        const members =
          state.members.length < state.memberCount
            ? await allMembers(this, options.signal, this.#onOutage(options))
            : state.members.map(toMember)
        known = new Set(members.map(({ token }) => token))
        yield { kind: 'members', members, gap, revision }
      } else {
        const change = toMemberEvent(event)
        if (change !== undefined && isNews(change, known)) yield change
      }
    }
  }

  /** Like `watch()`, but with callbacks. Returns a function that unsubscribes. */
  onChange(subscriber: Subscriber<GroupEvent>, options: Omit<WatchOptions, 'signal'> = {}): () => void {
    return subscribe((signal) => this.watch({ ...options, signal }), subscriber, this.#onOutage(options))
  }

  #onOutage({ onOutage }: WatchOptions): (error: ConnectError) => void {
    return onOutage ?? new RepeatedFailure(this.#context, 'failingWatch', this.name).report
  }
}

export async function allMembers(
  group: Group,
  signal: AbortSignal | undefined,
  onOutage: (error: ConnectError) => void,
): Promise<GroupMember[]> {
  for (;;) {
    try {
      return await group.members()
    } catch (error) {
      signal?.throwIfAborted()
      if (!(error instanceof ConnectError)) throw error
      callSafely(() => onOutage(error))
    }
  }
}

class HeldMembership extends HeldClaim implements Membership {
  leave(): Promise<ReleaseOutcome> {
    return this.release()
  }
}

function toMemberEvent({ kind, claim, reason, revision }: ChangeEvent): MemberEvent | undefined {
  if (claim.mode !== 'member' || kind === 'queued') return undefined
  return { kind: kind === 'granted' ? 'joined' : kind, member: toMember(claim), reason, revision }
}

/**
 * Applies a change to `known`. Returns false if a list that was read in pages already reflects the change.
 */
function isNews({ kind, member: { token } }: MemberEvent, known: Set<number> | undefined): boolean {
  if (known === undefined) return true
  if (kind === 'left') return known.delete(token)
  if (kind === 'updated') return known.has(token)
  const isNew = !known.has(token)
  known.add(token)
  return isNew
}

function toMember({ token, data, sessionId, sessionLabel, label }: ClaimInfo): GroupMember {
  return { token, data, session: sessionId, label: label === '' ? sessionLabel : label }
}
