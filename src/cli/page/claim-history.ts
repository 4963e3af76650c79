import type { ClaimInfo, NameInfo } from '../../client/reading/info.js'

/** A claim as the page has seen it. Times are in ms since 1970, by the clock of the browser. */
export interface ClaimSpan {
  readonly claim: ClaimInfo
  /** Undefined if the claim was never seen waiting. */
  readonly queuedAtMs: number | undefined
  readonly grantedAtMs: number | undefined
  readonly lastSeenAtMs: number
}

export const HISTORY_MS = 10 * 60_000
const NAMES_MAX = 2_000
/** The limit of spans for one name. A single read returns up to 100 holders and 100 waiters. */
const SPANS_MAX = 400

/**
 * The claims that recent polls have shown. The cluster keeps no history, so a claim that lives between two
 * polls is missed.
 */
class ClaimHistory {
  /** The spans by name and claim id. Both maps are ordered from least to most recently seen. */
  readonly #spans = new Map<string, Map<number, ClaimSpan>>()

  record(names: readonly NameInfo[], nowMs: number): void {
    for (const { name, holders, waiters } of names) {
      const spans = this.#spans.get(name) ?? new Map<number, ClaimSpan>()
      for (const claim of [...holders, ...waiters])
        setLast(spans, claim.id, seen(spans.get(claim.id), claim, nowMs))
      for (const [id, { lastSeenAtMs }] of spans)
        if (spans.size > SPANS_MAX || lastSeenAtMs < nowMs - HISTORY_MS) spans.delete(id)
      if (spans.size > 0) setLast(this.#spans, name, spans)
    }
    for (const name of this.#spans.keys()) if (this.#spans.size > NAMES_MAX) this.#spans.delete(name)
  }

  /** Returns the name's claims in order of arrival. */
  of(name: string): ClaimSpan[] {
    return [...(this.#spans.get(name)?.values() ?? [])].sort((one, other) => one.claim.id - other.claim.id)
  }
}

function seen(before: ClaimSpan | undefined, claim: ClaimInfo, nowMs: number): ClaimSpan {
  const sinceMs = nowMs - claim.elapsedMs
  const isHeld = claim.token !== 0
  return {
    claim,
    queuedAtMs: before?.queuedAtMs ?? (isHeld ? undefined : sinceMs),
    grantedAtMs: before?.grantedAtMs ?? (isHeld ? sinceMs : undefined),
    lastSeenAtMs: nowMs,
  }
}

function setLast<Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void {
  map.delete(key)
  map.set(key, value)
}

/** All views share this history, so that it survives navigation. */
export const claimHistory = new ClaimHistory()
