import { useState } from 'preact/hooks'
import type { ClaimInfo, NameInfo } from '../../../client/reading/info.js'
import { ownerText } from '../../printing/claims.js'
import { formatCount } from '../../printing/count.js'
import { printable } from '../../printing/table.js'
import { Escaped } from './marks.js'

interface HolderChoiceProps {
  readonly state: NameInfo
  /** True for a forced release, which applies to only one holder. */
  readonly isForced: boolean
  readonly hasHiddenNames: boolean
}

/** Lets the user choose a holder, which the form submits as `token`. */
export function HolderChoice({ state, isForced, hasHiddenNames }: HolderChoiceProps) {
  const { holders, holderCount } = state
  const [token, setToken] = useState('')
  const only = holderCount === 1 ? holders[0] : undefined
  const chosen = only ?? holders.find((holder) => String(holder.token) === token)
  return (
    <>
      {only === undefined ? (
        <label>
          Which holder?
          {holderCount > holders.length && ` These are the first ${holders.length} of ${holderCount}.`}
          <select name="token" required onChange={(event) => setToken(event.currentTarget.value)}>
            <option value="">Choose one</option>
            {!isForced && <option value="0">All holders</option>}
            {holders.map((holder) => (
              <option key={holder.token} value={holder.token}>
                {printable(textOf(holder))}
              </option>
            ))}
          </select>
        </label>
      ) : (
        <p>
          <span class="note">Affects</span> <Escaped text={textOf(only)} />
          <input type="hidden" name="token" value={only.token} />
        </p>
      )}
      {isForced && chosen && <Losses holder={chosen} hasHiddenNames={hasHiddenNames} />}
    </>
  )
}

/** Lists what a forced release takes from the holder: all names and permits of its claim. */
function Losses({
  holder,
  hasHiddenNames,
}: {
  readonly holder: ClaimInfo
  readonly hasHiddenNames: boolean
}) {
  const { names, mode, permits, holdCount } = holder
  const amount = formatCount(
    mode === 'permits' ? permits : names.length,
    mode === 'permits' ? 'permit' : 'name',
  )
  return (
    <>
      <div aria-live="polite">
        It loses {amount}
        {holdCount > 1 && `, which it has acquired ${holdCount} times`}:
        <ul aria-label="Names that it loses">
          {names.map((name) => (
            <li key={name} class="name">
              <Escaped text={name} />
            </li>
          ))}
        </ul>
        {hasHiddenNames && <p>If this claim has names that you may not read, it loses those too.</p>}
      </div>
      <p class="note">
        If the holder has a lock delay or a minimum hold, the queue waits for a cooldown that ends by itself.
        {mode === 'once' && ' If its work is strict, the outcome becomes unknown until you settle it.'}
      </p>
    </>
  )
}

function textOf(holder: ClaimInfo): string {
  return `${ownerText(holder)}, token ${holder.token}`
}
