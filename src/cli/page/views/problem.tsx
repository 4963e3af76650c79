import type { ComponentChildren } from 'preact'
import { printable, type Tone } from '../../printing/table.js'
import type { Live } from '../live.js'
import { useInAge } from './age.js'
import { Icon } from './icons.js'
import { sentenceCase } from './marks.js'

/** Shows why a read failed, and when the displayed data was read. Renders nothing if there is no problem. */
export function Problem({
  of: { problem, readAt },
}: {
  readonly of: Pick<Live<unknown>, 'problem' | 'readAt'>
}) {
  useInAge(readAt)
  if (problem === undefined) return null
  const message = printable((problem as Error).message)
    .replace(/^(?!http)./, sentenceCase)
    .replace(/\.?$/, '.')
  const age = readAt === undefined ? '' : ` What is shown was read at ${readAt.toLocaleTimeString()}.`
  return (
    <div role="alert">
      <Callout tone="warning">{message + age}</Callout>
    </div>
  )
}

/** Returns the placeholder for data that has not been read yet. */
export function unreadText({ problem }: Pick<Live<unknown>, 'problem'>): string {
  return problem === undefined ? 'Reading…' : ''
}

export function Callout({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }) {
  return (
    <div class={`callout ${tone}`}>
      <Icon name={tone === 'warning' ? 'bad' : tone} />
      <p>{children}</p>
    </div>
  )
}
