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
  /** Gets losses, outages and refusals, after which this program joins again. Without it, a refusal ends the call. */
  readonly onError?: (error: unknown) => void
}

/** An option of `stay()` that only the command line gives. It gets each membership. */
export const ON_JOINED: unique symbol = Symbol('onJoined')

export interface FollowedStay extends StayOptions {
  readonly [ON_JOINED]?: (membership: Held) => void
}

export interface GroupMember {
  /** Its sequence number, which is also its fencing token: greater than that of every member that joined before it. */
  readonly token: number
  readonly data: string
  readonly session: number
  readonly label: string
}

/** All members at first, then each change. */
export type GroupEvent = MembersEvent | MemberEvent

export interface MembersEvent {
  readonly kind: 'members'
  /** In order of their tokens. */
  readonly members: readonly GroupMember[]
  /** Changes between the event before and this one may have been missed: no node was reached for too long. */
  readonly gap: boolean
  /** To continue after this event. */
  readonly revision: number
}

export interface MemberEvent {
  readonly kind: 'joined' | 'updated' | 'left'
  /** The member after the change. */
  readonly member: GroupMember
  /** Why it left: `released`, `expired`, `closed`, `cancelled` or `forced`; otherwise ''. */
  readonly reason: ChangeEvent['reason']
  /** To continue after this event. */
  readonly revision: number
}

/** The handle of a member. `release()` and `leave()` are the same. */
export interface Membership extends Held {
  /** Replaces the data that others can see. */
  update(data: string): Promise<void>
  leave(): Promise<ReleaseOutcome>
}

/** Shows who has joined, in order of arrival. A member whose session ends has left. Joining never waits. */
export class Group {
  readonly name: string
  readonly #context: ClientContext

  constructor(context: ClientContext, name: string) {
    this.#context = context
    this.name = name
  }

  /** Joins at once, as the last in the order. The membership's `token` is its sequence number. */
  async join(data = '', options: JoinOptions = {}): Promise<Membership> {
    assertKnown(options, { label: true, signal: true })
    const { label = '', signal } = options
    const request = toAcquireRequest(this.name, { label, data }, { mode: ClaimMode.MEMBER })
    return heldOf(
      await this.#context.acquire(HeldMembership, request, signal === undefined ? {} : { signal }),
    )!
  }

  /**
   * Joins, and joins again after each loss, through outages of any length. Each time it is the last in the order. Leaves and resolves when
   * `signal` is aborted or the keeper is closed. Rejects as `Election.lead()` does.
   */
  async stay(data = '', options: StayOptions = {}): Promise<void> {
    assertKnown(options, { label: true, signal: true, onError: true })
    const { label = '', [ON_JOINED]: onJoined = () => undefined } = options as FollowedStay
    const request = toAcquireRequest(this.name, { label, data }, { mode: ClaimMode.MEMBER })
    await holdInTerms(this.#context, request, 'failingMembership', onJoined, options)
  }

  /** All members, in order. Read in pages: members that join or leave meanwhile may be included or not. */
  async members(): Promise<GroupMember[]> {
    const members: GroupMember[] = []
    for await (const claim of this.#context.claims(this.name, 'members')) members.push(toMember(claim))
    return members
  }

  /** The members that joined before the one with this token and are still there, in order. If there are none, it is the first. */
  async ahead({ token }: { readonly token: number }): Promise<GroupMember[]> {
    const members: GroupMember[] = []
    for await (const claim of this.#context.claims(this.name, 'members')) {
      if (claim.token >= token) break
      members.push(toMember(claim))
    }
    return members
  }

  /**
   * The members, and then each change, in order, until the loop is left; with `afterRevision` only the changes. It continues
   * through outages as `keeper.watch()` does.
   */
  async *watch(options: WatchOptions = {}): AsyncGenerator<GroupEvent, void, undefined> {
    /** Undefined as long as only the caller knows the members at `afterRevision`. */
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

  /** The same with a callback. Returns a function that ends it. */
  onChange(subscriber: Subscriber<GroupEvent>, options: Omit<WatchOptions, 'signal'> = {}): () => void {
    return subscribe((signal) => this.watch({ ...options, signal }), subscriber, this.#onOutage(options))
  }

  #onOutage({ onOutage }: WatchOptions): (error: ConnectError) => void {
    return onOutage ?? new RepeatedFailure(this.#context, 'failingWatch', this.name).report
  }
}

/** Lists the members for a watch, which an outage in the middle of the list must not end. */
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

/** A list that was read in pages may be newer than the changes that follow. */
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
