/** Refuses an acquire whose options contradict each other. */
import {
  type Acquire,
  DEFAULT_ACQUIRE_OPTIONS,
  isDefaultAcquireOptions,
  type Mode,
  type Offer,
} from './generated.js'
import { type Refused, refuse } from './refusals.js'

export function validateClaim(command: Acquire): Refused | undefined {
  const { mode, names, waitMs, options } = command
  const broken =
    (command.offer && ofOffer(command, command.offer)) ??
    ofMode(mode, names.length, waitMs) ??
    (command.work !== undefined && options.fingerprint === undefined
      ? 'work needs a fingerprint'
      : undefined) ??
    (options === DEFAULT_ACQUIRE_OPTIONS ? undefined : ofOptions(command))
  return broken === undefined ? undefined : refuse('INVALID', broken)
}

function ofOffer({ names, mode, waitMs, options, work }: Acquire, offer: Offer): string | undefined {
  const hasTimes = offer.cron !== '' || offer.everyMs > 0
  const isPlain =
    mode.kind === 'exclusive' &&
    work === undefined &&
    isDefaultAcquireOptions({ ...options, traceParent: '' })
  const rules: readonly (readonly [isBroken: boolean, message: string])[] = [
    [names.length > 1, 'a schedule has one name'],
    [
      !isPlain,
      'SCHEDULE takes no owner, reentrant, priority, steal, upgrade_token, lock_delay_ms or min_hold_ms',
    ],
    [offer.cron !== '' && offer.everyMs > 0, 'a schedule takes either cron or every_ms'],
    [offer.cron === '' && offer.timeZone !== '', 'time_zone needs cron'],
    [
      waitMs !== undefined && (hasTimes || waitMs > 0),
      'an offer waits as long as its session lives; leave out wait_ms and if_available',
    ],
    [!hasTimes && offer.atLeastMs === 0, 'a schedule needs cron, every_ms or at_least_ms'],
    [!hasTimes && (offer.queues || offer.repeatable), 'queue_when_late and repeatable need cron or every_ms'],
  ]
  return rules.find(([isBroken]) => isBroken)?.[1]
}

function ofMode(mode: Mode, names: number, waitMs: number | undefined): string | undefined {
  switch (mode.kind) {
    case 'exclusive':
    case 'shared':
      return undefined
    case 'permits':
      if (mode.permits > mode.capacity) return 'permits must not be more than the capacity'
      return names === 1 ? undefined : 'a claim for permits is on one name; make one for each'
    case 'member':
      if (waitMs !== undefined) return 'a member does not wait; leave out wait_ms and if_available'
      return names === 1 ? undefined : 'a group has one name; join each on its own'
  }
}

function ofOptions({ mode: { kind }, names, options }: Acquire): string | undefined {
  const { owner, reentrant, priority, steal, upgradeToken, lockDelayMs, minHoldMs, fingerprint } = options
  const isOnce = fingerprint !== undefined
  const isUpgrade = upgradeToken > 0
  const isMember = kind === 'member'
  const hasCooldown = lockDelayMs > 0 || minHoldMs > 0
  const rules: readonly (readonly [isBroken: boolean, message: string])[] = [
    [reentrant && owner === '', 'reentrant needs an owner'],
    [reentrant && kind !== 'exclusive' && kind !== 'shared', 'only a lock is reentrant'],
    [
      reentrant && (steal || isUpgrade || isOnce),
      'reentrant can’t be combined with steal, upgrade_token or WORK',
    ],
    [steal && kind !== 'exclusive', 'only an exclusive claim steals'],
    [isUpgrade && kind !== 'exclusive', 'upgrade_token is for exclusive claims'],
    [isUpgrade && steal, 'upgrade_token and steal can’t be combined'],
    [
      isOnce && (kind !== 'exclusive' || names.length > 1),
      'work that is done once has one name, exclusively',
    ],
    [isOnce && (steal || isUpgrade), 'WORK can’t be combined with steal or upgrade_token'],
    [isMember && (priority > 0 || hasCooldown), 'a member has no priority, lock_delay_ms or min_hold_ms'],
    [isMember && owner !== '', 'a member waits for nobody; leave out owner'],
  ]
  return rules.find(([isBroken]) => isBroken)?.[1]
}
