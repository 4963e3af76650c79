/**
 * The dumb search for a deadlock, with the new one's task going on last: strike out all who get on before it, until nobody more
 * does; then look for a cycle among those who are left.
 */
import { isHeld, type TwinClaim, type TwinNames } from './twin-names.js'

/** Whether this claim, which waits or, being free, is about to be granted, keeps its own task waiting. */
export function waitsForItself(origin: TwinClaim, isFree: boolean, names: TwinNames): boolean {
  const waiting = names.claims.filter(
    (claim) => !isHeld(claim) && !names.hasEnded(claim) && !(isFree && claim === origin),
  )
  const stuck = new Set(waiting)
  until(() => {
    for (const claim of stuck) if (!claim.names.some((name) => isStuckIn(name, claim))) stuck.delete(claim)
    return stuck.size
  })
  const own = waiting.filter((claim) => isSameTask(claim, origin))
  if (names.level < 5) return leadsTo(own, (_, it) => isSameTask(it, origin))
  if (isCoveredByNext(origin, names)) return false
  return (
    leadsTo([origin], (claim, it) => (waitsForGrant(claim, it) ? it === origin : isSameTask(it, origin))) ||
    leadsTo(own, (claim, it) => it === origin && !waitsForGrant(claim, it))
  )

  function waitsForGrant(claim: TwinClaim, blocker: TwinClaim): boolean {
    return names.level >= 5 && claim.kind === 'shared' && blocker.kind === 'shared'
  }

  function inTheWay(name: string, claim: TwinClaim): TwinClaim[] {
    const line = names.waiters(name)
    return names
      .holders(name)
      .filter(
        ({ token, kind }) =>
          token !== claim.options.upgradeToken && (claim.kind !== 'shared' || kind !== 'shared'),
      )
      .concat(line.slice(0, line.indexOf(claim)))
      .filter((other) => !names.hasEnded(other))
  }

  function stays(claim: TwinClaim): boolean {
    return isSameTask(claim, origin) || isOneOf(claim, stuck)
  }

  /** Of a semaphore, those who stay keep their permit numbers. */
  function isStuckIn(name: string, claim: TwinClaim): boolean {
    const blockers = inTheWay(name, claim)
    if (claim.kind !== 'permits')
      return blockers.some((it) => (waitsForGrant(claim, it) ? stuck.has(it) : stays(it)))
    const permitNumbers = blockers.filter(stays).reduce((sum, { permits }) => sum + permits, claim.permits)
    return permitNumbers > claim.of
  }

  function leadsTo(starts: TwinClaim[], isEnd: (claim: TwinClaim, blocker: TwinClaim) => boolean): boolean {
    const reached = new Set(starts.filter((claim) => stuck.has(claim)))
    for (const claim of reached)
      for (const blocker of claim.names.flatMap((name) =>
        isStuckIn(name, claim) ? inTheWay(name, claim) : [],
      )) {
        if (isEnd(claim, blocker)) return true
        for (const next of stuck)
          if (waitsForGrant(claim, blocker) ? next === blocker : isSameTask(next, blocker)) reached.add(next)
      }
    return false
  }
}

/** A cycle through such a claim was there before it. */
function isCoveredByNext(origin: TwinClaim, names: TwinNames): boolean {
  if (origin.names.length > 1 || names.claims.some((it) => it !== origin && isSameTask(it, origin)))
    return false
  const line = names.waiters(origin.names[0]!)
  const next = line[line.indexOf(origin) + 1]
  if (next === undefined || names.hasEnded(next)) return false
  return origin.kind === 'permits'
    ? origin.permits <= next.permits
    : origin.kind === 'shared' || next.kind === 'exclusive'
}

/** Until it comes to the same again. */
function until(step: () => number): void {
  for (let before = -1, now = step(); now !== before;) {
    before = now
    now = step()
  }
}

function isOneOf(claim: TwinClaim, those: ReadonlySet<TwinClaim>): boolean {
  return [...those].some((each) => isSameTask(each, claim))
}

function isSameTask(a: TwinClaim, b: TwinClaim): boolean {
  return a === b || (a.options.owner !== '' && a.session === b.session && a.options.owner === b.options.owner)
}
