import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { formatDuration } from '../../printing/durations.js'
import type { LockReading } from '../../printing/lock-figures.js'
import { TICK_STEPS_S, tickText } from '../time-axis.js'
import { useWidth } from '../width.js'

interface ChartProps {
  readonly title: string
  readonly figure: Exclude<keyof LockReading, 'atS'>
  readonly format: (value: number) => string
  readonly readings: readonly LockReading[]
}

const HEIGHT = 104
const SPAN_S_MIN = 30
/**
 * A longer gap between readings is drawn as a break in the line. Browsers may throttle a hidden page to one
 * read a minute.
 */
const PAUSE_S_MAX = 90
/** An older reading is not shown as the current value. */
const STALE_S = 15

const rounded = (value: number): string =>
  value.toLocaleString('en', { maximumSignificantDigits: value < 100 ? 2 : 3, notation: 'compact' })
const duration = (ms: number): string => {
  if (ms >= 60_000) return formatDuration(ms)
  return Math.round(ms) < 1_000 ? `${rounded(ms)} ms` : `${rounded(ms / 1_000)} s`
}
const percent = (value: number): string => `${rounded(value)}%`
const rate = (value: number): string => `${rounded(value)}/s`

export function Charts({ readings }: Pick<ChartProps, 'readings'>) {
  return (
    <section class="charts" aria-label="Figures">
      <Chart title="Grants" figure="locksPerS" format={rate} readings={readings} />
      <Chart title="Lock wait (p99)" figure="waitP99Ms" format={duration} readings={readings} />
      <Chart title="Had to wait" figure="waitedPercent" format={percent} readings={readings} />
      <Chart title="Deadlocks refused" figure="deadlocksPerS" format={rate} readings={readings} />
    </section>
  )
}

/** Plots one figure over the last minutes, and prints its newest or hovered value. */
function Chart({ title, figure, format, readings }: ChartProps) {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(undefined)
  const [pointed, setPointed] = useState<number>()
  const width = useWidth(place)
  const [times, values] = seriesOf(readings, figure)
  useEffect(() => {
    plot.current = new uPlot(optionsFor(place.current!, format, setPointed), [[], []], place.current!)
    return () => plot.current!.destroy()
  }, [])
  useEffect(() => plot.current!.setSize({ width, height: HEIGHT }), [width])
  // Repaint on every render, so that the canvas follows a switch between light and dark.
  useEffect(() => plot.current!.setData([times, values]))
  const isStale = pointed === undefined && -(times.at(-1) ?? 0) > STALE_S
  const value = isStale ? undefined : (values.at(pointed ?? -1) ?? undefined)
  const peak = format(Math.max(0, ...values.map((each) => each ?? 0)))
  const span = formatDuration(-1_000 * (times[0] ?? 0))
  return (
    <figure>
      <figcaption>
        <span>{title}</span> <strong>{value === undefined ? '–' : format(value)}</strong>{' '}
        <small>{pointed === undefined ? `peak ${peak}` : tickText(Math.round(-(times[pointed] ?? 0)))}</small>
      </figcaption>
      <div ref={place} class="chart" role="img" aria-label={`${title} over the last ${span}`} />
    </figure>
  )
}

/** Returns the times, in seconds relative to now, and the values. */
function seriesOf(
  readings: ChartProps['readings'],
  figure: ChartProps['figure'],
): [number[], (number | null)[]] {
  const nowS = Date.now() / 1_000
  const followsPause = (index: number): boolean =>
    index > 0 && readings[index]!.atS - readings[index - 1]!.atS > PAUSE_S_MAX
  return [
    readings.map(({ atS }) => atS - nowS),
    readings.map((reading, index) => (followsPause(index) ? null : (reading[figure] ?? null))),
  ]
}

function optionsFor(
  element: HTMLElement,
  format: ChartProps['format'],
  onPoint: (index: number | undefined) => void,
): uPlot.Options {
  // A canvas can't use CSS variables, so the style sheet passes its colours in three ordinary properties.
  const color = (property: 'color' | 'caretColor' | 'borderTopColor') => () =>
    getComputedStyle(element)[property]
  const axis = {
    stroke: color('caretColor'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    ticks: { show: false },
  }
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 12, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
    scales: {
      x: { time: false, range: (_, min) => [Math.min(min ?? 0, -SPAN_S_MIN), 0] },
      y: { range: (_, __, max) => [0, ceiling(max ?? 0)] },
    },
    axes: [
      {
        ...axis,
        size: 20,
        gap: 6,
        space: 52,
        incrs: [...TICK_STEPS_S, 600],
        grid: { show: false },
        values: (_, ticks) => ticks.map((s) => tickText(-s)),
      },
      {
        ...axis,
        size: 50,
        gap: 6,
        grid: { stroke: color('borderTopColor'), width: 1 },
        splits: (_, __, ___, max) => [0, max / 2, max],
        values: (_, ticks) => ticks.map((tick) => (tick === 0 ? '0' : format(tick))),
      },
    ],
    series: [
      {},
      {
        stroke: color('color'),
        fill: () => color('color')().replace('rgb(', 'rgba(').replace(')', ', 0.12)'),
        width: 1.75,
        points: { show: false },
      },
    ],
  }
}

/** Rounds up to a round number whose half is round too. */
function ceiling(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)))
  return unit * [1, 2, 4, 6, 8, 10].find((factor) => unit * factor >= value)!
}
