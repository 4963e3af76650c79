import { useRef } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import { interventionText } from '../../printing/claims.js'
import { formatDuration } from '../../printing/durations.js'
import { type ClaimSpan, HISTORY_MS } from '../claim-history.js'
import { TICK_STEPS_S, tickText } from '../time-axis.js'
import { useWidth } from '../width.js'
import { ClientLink } from './marks.js'
import { Panel } from './panel.js'

interface TimelineProps {
  readonly state: NameInfo
  readonly spans: readonly ClaimSpan[]
  readonly nowMs: number
}

interface TimeWindow {
  readonly nowMs: number
  readonly lengthMs: number
}

const LANES_MAX = 12
const LENGTH_MS_MIN = 30_000
const TICK_WIDTH_MIN = 90
/** Consecutive claims can seem to overlap by this much, because their times depend on when replies arrive. */
const JITTER_MS = 500

/** Draws the holders and waiters of a name over time, with a lane for each client. */
export function Timeline({ state, spans, nowMs }: TimelineProps) {
  const axis = useRef<HTMLDivElement>(null)
  const width = useWidth(axis)
  const all = lanesOf(spans)
  const lanes = mostRelevant(all)
  const oldestMs = Math.min(nowMs - LENGTH_MS_MIN, ...lanes.map(([first]) => startOf(first!)))
  const lengthMs = Math.min(HISTORY_MS, 1.04 * (nowMs - oldestMs))
  const ticks = ticksOf(lengthMs / 1_000, width)
  const leftOf = (agoMs: number) => ({ left: `${100 * (1 - agoMs / lengthMs)}%` })
  const legend = (
    <p class="legend">
      <span class="span held" /> held <span class="span waited" /> waited
    </p>
  )
  return (
    <Panel title="Timeline" aside={legend}>
      <div class="timeline">
        <div ref={axis} class="axis" aria-hidden="true">
          {ticks.map((agoS) => (
            <span key={agoS} class="tick" style={leftOf(agoS * 1_000)}>
              <span>{tickText(agoS)}</span>
            </span>
          ))}
          {state.interventions
            .filter(({ agoMs }) => agoMs < lengthMs)
            .map((intervention) => (
              <span class="event" style={leftOf(intervention.agoMs)}>
                <span>{interventionText(intervention)}</span>
              </span>
            ))}
        </div>
        <ul>
          {lanes.map((lane) => (
            <Lane key={lane[0]!.claim.id} spans={lane} window={{ nowMs, lengthMs }} />
          ))}
        </ul>
      </div>
      <p class="foot">
        {all.length > lanes.length && `${all.length - lanes.length} more lanes are not shown. `}
        This page looks once a second while it is visible, so it can miss a short claim, and the end of a
        longer one.
      </p>
    </Panel>
  )
}

function Lane({ spans, window }: { readonly spans: readonly ClaimSpan[]; readonly window: TimeWindow }) {
  return (
    <li>
      <ClientLink claim={spans[0]!.claim} />
      <div class="track">
        {spans.flatMap(({ claim: { id, token }, queuedAtMs, grantedAtMs, lastSeenAtMs }) => [
          queuedAtMs !== undefined && (
            <Bar key={-id} token={0} fromMs={queuedAtMs} toMs={grantedAtMs ?? lastSeenAtMs} window={window} />
          ),
          grantedAtMs !== undefined && (
            <Bar key={id} token={token} fromMs={grantedAtMs} toMs={lastSeenAtMs} window={window} />
          ),
        ])}
      </div>
    </li>
  )
}

interface BarProps {
  /** The fencing token, or 0 for a wait. */
  readonly token: number
  readonly fromMs: number
  readonly toMs: number
  readonly window: TimeWindow
}

function Bar({ token, fromMs, toMs, window: { nowMs, lengthMs } }: BarProps) {
  const startMs = Math.max(fromMs, nowMs - lengthMs)
  if (toMs < startMs) return null
  const duration = formatDuration(toMs - fromMs)
  const text = token === 0 ? `waited ${duration}` : `held ${duration}, token ${token}`
  const style = {
    right: `${(100 * (nowMs - toMs)) / lengthMs}%`,
    width: `${(100 * (toMs - startMs)) / lengthMs}%`,
  }
  return (
    <span
      class={token === 0 ? 'span waited' : 'span held'}
      style={style}
      role="img"
      aria-label={text}
      title={text}
    >
      <span>
        {duration}
        {token !== 0 && <span class="token"> · token {token}</span>}
      </span>
    </span>
  )
}

/** Groups claims into lanes. A session's claims share a lane unless they overlap. */
function lanesOf(spans: readonly ClaimSpan[]): ClaimSpan[][] {
  const lanes: ClaimSpan[][] = []
  for (const span of spans) {
    const free = lanes.find((lane) => {
      const { claim, lastSeenAtMs } = lane.at(-1)!
      return (
        claim.sessionId === span.claim.sessionId &&
        lastSeenAtMs < span.lastSeenAtMs &&
        lastSeenAtMs <= startOf(span) + JITTER_MS
      )
    })
    if (free === undefined) lanes.push([span])
    else free.push(span)
  }
  return lanes
}

/** Keeps the most recently active lanes, in their original order. */
function mostRelevant(lanes: readonly ClaimSpan[][]): ClaimSpan[][] {
  const endOf = (lane: readonly ClaimSpan[]): number => lane.at(-1)!.lastSeenAtMs
  const kept = new Set([...lanes].sort((one, other) => endOf(other) - endOf(one)).slice(0, LANES_MAX))
  return lanes.filter((lane) => kept.has(lane))
}

function startOf({ queuedAtMs, grantedAtMs }: ClaimSpan): number {
  return (queuedAtMs ?? grantedAtMs)!
}

/** Returns the axis ticks, in seconds before now. */
function ticksOf(lengthS: number, width: number): number[] {
  const stepS =
    TICK_STEPS_S.find((step) => (width * step) / lengthS >= TICK_WIDTH_MIN) ?? TICK_STEPS_S.at(-1)!
  return Array.from({ length: Math.floor(lengthS / stepS) + 1 }, (_, index) => index * stepS)
}
