import type { ComponentChildren } from 'preact'
import { Icon, type IconName } from './icons.js'
import { EscapedName } from './marks.js'

interface PanelProps {
  readonly title: string
  readonly aside?: ComponentChildren
  readonly children: ComponentChildren
}

export function Panel({ title, aside, children }: PanelProps) {
  return (
    <section class="panel" aria-label={title}>
      <div class="panel-head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  )
}

export function Facts({ facts }: { readonly facts: readonly (readonly [title: string, value: string])[] }) {
  return (
    <dl class="facts">
      {facts.map(([title, value]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

interface HeadingProps {
  readonly icon: IconName
  readonly title: string
  readonly note: ComponentChildren
  readonly children?: ComponentChildren
}

export function Heading({ icon, title, note, children }: HeadingProps) {
  return (
    <div class="heading">
      <span class="tile round">
        <Icon name={icon} />
      </span>
      <div>
        <h1>
          <EscapedName text={title} />
        </h1>
        <p class="note">{note}</p>
      </div>
      {children}
    </div>
  )
}
