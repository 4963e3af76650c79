import { ownerText } from '../../printing/claims.js'
import { formatDuration } from '../../printing/durations.js'
import type { WaitingHolder } from '../../printing/wait-chain.js'
import { linkToName } from '../names.js'

interface WaitsProps {
  readonly name: string
  readonly holders: readonly WaitingHolder[]
}

/** The holders of a name, what they wait for themselves, and so on. */
export function Waits({ name, holders }: WaitsProps) {
  return (
    <ul class="waits">
      {holders.map(({ holder, waits, repeated }) => (
        <li key={holder.id}>
          <a href={linkToName(name)}>{name}</a> is held by{' '}
          <a href={`#/session/${holder.sessionId}`}>{ownerText(holder)}</a> for{' '}
          {formatDuration(holder.elapsedMs)}, token {holder.token}.{repeated !== undefined && ` ${repeated}`}
          {waits.map(({ waiter, state, holders: next }) => (
            <div key={waiter.id}>
              It has waited for <a href={linkToName(state.name)}>{state.name}</a> for{' '}
              {formatDuration(waiter.elapsedMs)}:
              <Waits name={state.name} holders={next} />
            </div>
          ))}
        </li>
      ))}
    </ul>
  )
}
