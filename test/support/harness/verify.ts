import type { Passage } from './history.js'

/**
 * Checks the history of all passages of any number of clients against the promises of the cluster. Returns
 * a sentence for each breach.
 */
export function verify(history: readonly Passage[]): string[] {
  const granted = history.filter(isGranted)
  return [
    ...repeatedTokens(granted),
    ...tokensAgainstTime(granted),
    ...byName(granted).flatMap(notLinearizable),
    ...byName(history).flatMap(overtaken),
  ]
}

type GrantedPassage = Passage & { readonly grantedMs: number; readonly token: number }

function isGranted(passage: Passage): passage is GrantedPassage {
  return passage.token !== undefined && passage.grantedMs !== undefined
}

/** P2: no token is granted twice in a cluster, whatever the names. */
function repeatedTokens(granted: readonly GrantedPassage[]): string[] {
  const seen = new Map<number, GrantedPassage>()
  return granted.flatMap((passage) => {
    const first = seen.get(passage.token)
    seen.set(passage.token, passage)
    return first === undefined ? [] : [`one token, two grants: ${describe(first)} and ${describe(passage)}`]
  })
}

/** P2: a request that was made after another grant, under any name, gets a greater token. */
function tokensAgainstTime(granted: readonly GrantedPassage[]): string[] {
  return outOfOrder(granted, ({ grantedMs }) => grantedMs).map(
    ([earlier, later]) =>
      `tokens against time: ${describe(earlier)} was granted before ${describe(later)} was requested`,
  )
}

/** P3: a request that was made after another one was seen in the same queue is granted after it. */
function overtaken(passages: readonly Passage[]): string[] {
  const served = passages.filter((passage) => isGranted(passage) || passage.failure === undefined)
  return outOfOrder(served, ({ queuedMs }) => queuedMs).map(
    ([earlier, later]) =>
      `overtaken: ${describe(earlier)} was in the queue before ${describe(later)} was requested`,
  )
}

/**
 * Pairs of which one was `done` before the other was requested, but has the greater token (or none at all). For each request,
 * only the worst of those before it.
 */
function outOfOrder(
  passages: readonly Passage[],
  done: (passage: Passage) => number | undefined,
): [Passage, Passage][] {
  const earlier = passages.filter((passage) => done(passage) !== undefined)
  earlier.sort((a, b) => done(a)! - done(b)!)
  const pairs: [Passage, Passage][] = []
  let next = 0
  let greatest: Passage | undefined
  for (const later of sortedBy(passages.filter(isGranted), ({ askedMs }) => askedMs)) {
    for (; next < earlier.length && done(earlier[next]!)! < later.askedMs; next++) {
      if (greatest === undefined || order(earlier[next]!) > order(greatest)) greatest = earlier[next]
    }
    if (greatest !== undefined && order(greatest) > later.token) pairs.push([greatest, later])
  }
  return pairs
}

function order({ token = Number.POSITIVE_INFINITY }: Passage): number {
  return token
}

/**
 * P1 and P6, as linearizability (Herlihy & Wing 1990) of one lock with tokens: every grant takes effect at one moment
 * between its request and its reply, every release at one moment after the end of the handle and, if it was acknowledged,
 * before its reply; and they alternate. The tokens determine the order of the grants, so there is only one order
 * to try. Each effect is assumed at its earliest possible moment, which for a release is the end of its handle: if
 * that is after the reply to the next grant, so is every other moment.
 */
function notLinearizable(ofOneName: readonly GrantedPassage[]): string[] {
  let freeSinceMs = Number.NEGATIVE_INFINITY
  let holder: GrantedPassage | undefined
  for (const passage of sortedBy(ofOneName, ({ token }) => token)) {
    if (holder !== undefined && freeSinceMs > passage.grantedMs)
      return [`not linearizable: ${describe(passage)} was granted before ${describe(holder)} ended`]
    freeSinceMs = passage.endedMs ?? Number.POSITIVE_INFINITY
    holder = passage
  }
  return []
}

function byName<P extends Passage>(passages: readonly P[]): P[][] {
  const names = new Map<string, P[]>()
  for (const passage of passages) {
    const known = names.get(passage.name)
    if (known === undefined) names.set(passage.name, [passage])
    else known.push(passage)
  }
  return [...names.values()]
}

function sortedBy<P>(passages: readonly P[], figure: (passage: P) => number): P[] {
  return [...passages].sort((a, b) => figure(a) - figure(b))
}

function describe({ id, name, token, askedMs, queuedMs, grantedMs, endedMs, freedMs }: Passage): string {
  const times = { asked: askedMs, queued: queuedMs, granted: grantedMs, ended: endedMs, freed: freedMs }
  const seen = Object.entries(times).flatMap(([what, ms]) =>
    ms === undefined ? [] : [`${what} ${ms.toFixed(1)}`],
  )
  return `#${id} of '${name}' (token ${token ?? 'none'}; ${seen.join(', ')})`
}
