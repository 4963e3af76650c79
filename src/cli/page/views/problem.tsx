import type { ComponentChildren } from 'preact'
import { printable, type Tone } from '../../printing/table.js'
import type { Live } from '../live.js'
import { Icon } from './icons.js'
import { sentenceCase } from './marks.js'

/** Why something could not be read, and of when what is shown is. Shows nothing without a problem. */
export function Problem({
  of: { problem, readAt },
}: {
  readonly of: Pick<Live<unknown>, 'problem' | 'readAt'>
}) {
  if (problem === undefined) return null
  const message = printable((problem as Error).message).replace(/^(?!http)./, sentenceCase)
  const age = readAt === undefined ? '' : ` What is shown is of ${readAt.toLocaleTimeString()}.`
  return (
    <div role="alert">
      <Callout tone="warning">
        {message}.{age}
      </Callout>
    </div>
  )
}

export function Callout({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }) {
  return (
    <div class={`callout ${tone}`}>
      <Icon name={tone === 'warning' ? 'bad' : tone} />
      <p>{children}</p>
    </div>
  )
}
