/** Small components that all views share. */

import type { ClaimInfo } from '../../../client/reading/info.js'
import { ownerText } from '../../printing/claims.js'
import { formatDuration } from '../../printing/durations.js'
import type { Condition, NameKind } from '../../printing/kinds.js'
import { printable, type Tone } from '../../printing/table.js'
import { linkToName, linkToSession } from '../route.js'
import { Icon, type IconName } from './icons.js'

const METER_MS = { min: 10, max: 10 * 60_000 }

/** Shows untrusted text, with control characters escaped and its writing direction isolated. */
export function Escaped({ text }: { readonly text: string }) {
  return <bdi>{printable(text)}</bdi>
}

/** Like `Escaped`, but keeps line breaks and tabs. */
export function EscapedLines({ text }: { readonly text: string }) {
  return <bdi>{text.replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, printable)}</bdi>
}

/** Lets a long name wrap after separators. Browsers wrap only at spaces and hyphens. */
export function EscapedName({ text }: { readonly text: string }) {
  const parts = printable(text).split(/(?<=[/_.:])/)
  return <bdi>{parts.flatMap((part, index) => (index === 0 ? part : [<wbr key={index} />, part]))}</bdi>
}

export function Badge({
  of: { text, tone },
  icon = tone,
}: {
  readonly of: Condition
  readonly icon?: IconName
}) {
  return (
    <span class={`badge ${tone}`}>
      <Icon name={icon} />
      {printable(text)}
    </span>
  )
}

export function KindIcon({ kind }: { readonly kind: NameKind }) {
  return (
    <span class="tile" data-kind={kind}>
      <Icon name={kind} />
    </span>
  )
}

export function NameLink({
  name,
  text = name,
  to = linkToName(name),
}: {
  readonly name: string
  readonly text?: string
  readonly to?: string
}) {
  // Shorten 64-digit hashes, but not zero-padded numbers, which differ only at the end.
  const short = text.replace(/\b(?!0000)([0-9a-f]{8})[0-9a-f]{56}\b/g, '$1…')
  return (
    <a class="name" href={to} title={short === text ? undefined : printable(text)}>
      <EscapedName text={short} />
    </a>
  )
}

export function shortened(text: string): string {
  return text.replace(/^(.{40}).{2,}(.{20})$/su, '$1…$2')
}

/** Links to a claim's session, without showing the claim's label. */
export function ClientLink({ claim }: { readonly claim: ClaimInfo }) {
  return (
    <a href={linkToSession(claim.sessionId)}>
      <Escaped text={ownerText({ ...claim, label: '' })} />
    </a>
  )
}

/** Shows a wait time with a logarithmic bar, because waits range from milliseconds to minutes. */
export function WaitMeter({ ms, tone }: { readonly ms: number; readonly tone: Tone }) {
  const share = Math.log(Math.max(ms, 1) / METER_MS.min) / Math.log(METER_MS.max / METER_MS.min)
  return (
    <span class={`wait ${tone}`}>
      <span>{formatDuration(ms)}</span>
      <span class="meter" aria-hidden="true">
        <span style={{ width: `${100 * Math.min(1, Math.max(0.05, share))}%` }} />
      </span>
    </span>
  )
}

export function sentenceCase(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}
