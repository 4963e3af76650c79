import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'

interface ChartProps {
  readonly title: string
  readonly unit: string
  /** In s since 1970. */
  readonly times: readonly number[]
  readonly values: readonly (number | undefined)[]
}

const HEIGHT = 72

/** One figure over the last minutes. The newest value is text, also for those who don't see the line. */
export function Chart({ title, unit, times, values }: ChartProps) {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(undefined)
  useEffect(() => {
    const element = place.current!
    const lineColor = (opacity: number): string =>
      getComputedStyle(element).color.replace('rgb(', 'rgba(').replace(')', `, ${opacity})`)
    const chart = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        padding: [4, 0, 0, 0],
        legend: { show: false },
        cursor: { show: false },
        axes: [{ show: false }, { show: false }],
        scales: { y: { range: (_, __, max) => [0, Math.max(max, 1)] } },
        series: [
          {},
          { stroke: () => lineColor(1), fill: () => lineColor(0.12), width: 1.5, points: { show: false } },
        ],
      },
      [[], []],
      element,
    )
    plot.current = chart
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }))
    observer.observe(element)
    return () => {
      observer.disconnect()
      chart.destroy()
    }
  }, [])
  useEffect(() => {
    plot.current?.setData([[...times], values.map((value) => value ?? null)])
  }, [times, values])
  const last = values.at(-1)
  return (
    <figure>
      <figcaption>
        {title} <strong>{last === undefined ? '–' : `${rounded(last)}${unit}`}</strong>
      </figcaption>
      <div ref={place} class="chart" aria-hidden="true" />
    </figure>
  )
}

function rounded(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 })
}
