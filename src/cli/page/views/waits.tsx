import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import type { ClaimInfo, NameInfo } from '../../../client/reading/info.js'
import { formatDuration } from '../../printing/durations.js'
import { conditionOfWait, kindOf, waitToneOf } from '../../printing/kinds.js'
import { unavailability } from '../../printing/name.js'
import type { Tone } from '../../printing/table.js'
import { type WaitingHolder, waitChain } from '../../printing/wait-chain.js'
import { otherNameText } from '../../printing/why.js'
import { useWidth } from '../width.js'
import { Icon } from './icons.js'
import { ClientLink, Escaped, KindIcon, NameLink, sentenceCase } from './marks.js'
import { kindText } from './name-columns.js'

interface WaitsProps {
  readonly state: NameInfo
  readonly names: readonly NameInfo[]
  /** The claim at which the drawing begins. If undefined, the drawing begins at the name. */
  readonly waiter: ClaimInfo | undefined
}

/** A box of the drawing, with the arrow that leads to it and the boxes that follow. */
interface ChainStep {
  readonly key: string
  readonly arrow?: { readonly verb: 'waiting' | 'held for'; readonly ms: number; readonly tone: Tone }
  readonly box: ComponentChildren
  /** Why the chain ends at this step, if it does. */
  readonly cause?: { readonly text: string; readonly tone: Tone } | undefined
  readonly next: readonly ChainStep[]
  /** The number of branches that are not drawn. */
  readonly omitted: number
}

const BRANCHES_MAX = 4
/** The widths in px that a box and an arrow need in the horizontal layout. */
const BOX_WIDTH_MIN = 144
const ARROW_WIDTH = 76

/** Draws the wait-for chain: who waits for a name, who holds it, what that holder waits for, and so on. */
export function Waits({ state, names, waiter }: WaitsProps) {
  const place = useRef<HTMLDivElement>(null)
  const width = useWidth(place)
  const start = nameStep(state, waitChain(state, names), waiter)
  const root = waiter === undefined ? start : waiterStep(waiter, state, start)
  const columns = depthOf(root)
  const isAcross = columns * (BOX_WIDTH_MIN + ARROW_WIDTH) - ARROW_WIDTH <= width
  const style = { '--columns': columns, '--arrow': `${ARROW_WIDTH}px` }
  return (
    <div ref={place} class={`chain ${isAcross ? 'across' : 'down'}`} style={style}>
      <Steps steps={[root]} omitted={0} />
    </div>
  )
}

function Steps({ steps, omitted }: { readonly steps: readonly ChainStep[]; readonly omitted: number }) {
  return (
    <ul class={steps.length > 1 ? 'fork' : undefined}>
      {steps.map(({ key, arrow, box, cause, next, omitted }) => (
        <li key={key}>
          {arrow && (
            <div class={`arrow ${arrow.verb === 'held for' ? 'holds' : 'waits'} ${arrow.tone}`}>
              <span>{arrow.verb}</span> <b>{formatDuration(arrow.ms)}</b>{' '}
            </div>
          )}
          <div class={cause ? `box end ${cause.tone}` : 'box'}>
            <div class="with-tile">{box}</div>{' '}
            {cause && (
              <p>
                <Escaped text={cause.text} />
              </p>
            )}{' '}
          </div>
          {next.length > 0 && <Steps steps={next} omitted={omitted} />}
        </li>
      ))}
      {omitted > 0 && <li class="omitted">and {omitted} more</li>}
    </ul>
  )
}

function waiterStep(waiter: ClaimInfo, { waiters, waiterCount }: NameInfo, next: ChainStep): ChainStep {
  const detail = `place ${waiters.indexOf(waiter) + 1} of ${waiterCount}`
  return { key: 'waiter', box: <ClientBox claim={waiter} detail={detail} />, next: [next], omitted: 0 }
}

function nameStep(
  state: NameInfo,
  holders: readonly WaitingHolder[],
  waiter: ClaimInfo | undefined,
): ChainStep {
  const box = (
    <>
      <KindIcon kind={kindOf(state)} />
      <span class="lines">
        <NameLink name={state.name} /> <small>{kindText(state)}</small>{' '}
        <small>{state.waiterCount} waiting</small>
      </span>
    </>
  )
  // Prefer holders that are themselves waiting, because they explain more.
  const shown = [...holders]
    .sort((one, other) => other.waits.length - one.waits.length)
    .slice(0, BRANCHES_MAX)
  const next = holders.filter((holder) => shown.includes(holder)).map(holderStep)
  const step = {
    key: `${state.name} ${waiter?.id}`,
    box,
    cause: causeOf(state),
    next,
    omitted: state.holderCount - next.length,
  }
  if (waiter === undefined) return step
  const tone = waitToneOf(state) === 'quiet' ? 'quiet' : conditionOfWait(waiter.elapsedMs).tone
  return { ...step, arrow: { verb: 'waiting', ms: waiter.elapsedMs, tone } }
}

function holderStep({ holder, waits, repeated }: WaitingHolder): ChainStep {
  const next = waits.slice(0, BRANCHES_MAX).map(({ state, holders, waiter, omission }): ChainStep => {
    const step = nameStep(state, holders, waiter)
    if (omission !== undefined) return { ...step, cause: step.cause ?? { text: omission, tone: 'busy' } }
    const circle = holders.length === 1 && holders[0]!.repeated?.isCircle ? holders[0]!.repeated : undefined
    // If the name's only holder closes a cycle, end the chain at the name, because that holder is already
    // drawn.
    return circle ? { ...step, next: [], cause: { text: circle.text, tone: 'bad' } } : step
  })
  const { text, isCircle } = repeated ?? { text: 'The chain ends here.', isCircle: false }
  return {
    key: String(holder.id),
    arrow: { verb: 'held for', ms: holder.elapsedMs, tone: 'quiet' },
    box: <ClientBox claim={holder} detail={`token ${holder.token}`} />,
    cause: next.length === 0 ? { text, tone: isCircle ? 'bad' : 'busy' } : undefined,
    next,
    omitted: waits.length - next.length,
  }
}

/** Returns why a name is not being granted, if there is a reason besides its holders. */
function causeOf(state: NameInfo): ChainStep['cause'] {
  const reason = unavailability(state)
  if (reason !== undefined) return { text: `${sentenceCase(reason)}.`, tone: 'paused' }
  const { name, waitReason } = state
  if (waitReason === undefined || waitReason.name === name) return undefined
  return { text: otherNameText(waitReason), tone: 'busy' }
}

function ClientBox({ claim, detail }: { readonly claim: ClaimInfo; readonly detail: string }) {
  return (
    <>
      <span class="tile round">
        <Icon name="client" />
      </span>
      <span class="lines">
        <ClientLink claim={claim} />{' '}
        {claim.label !== '' && (
          <small>
            <Escaped text={claim.label} />
          </small>
        )}{' '}
        <small>{detail}</small>
      </span>
    </>
  )
}

function depthOf({ next }: ChainStep): number {
  return 1 + Math.max(0, ...next.map(depthOf))
}
