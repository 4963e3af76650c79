import { useEffect, useRef, useState } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import { ownerText } from '../../printing/claims.js'
import { allowedInterventions, type InterventionChoice, intervene } from '../interventions.js'
import type { Nodes } from '../nodes.js'
import { Icon } from './icons.js'
import { Escaped } from './marks.js'
import { Callout, Problem } from './problem.js'

interface InterveneProps {
  readonly nodes: Nodes
  readonly state: NameInfo
}

/** A button for each intervention that the user may do and that would have an effect, and a dialog that says which. */
export function Intervene({ nodes, state }: InterveneProps) {
  const [allowed, setAllowed] = useState<readonly InterventionChoice[]>([])
  const [chosen, setChosen] = useState<Pick<ConfirmProps, 'intervention' | 'state'>>()
  useEffect(() => {
    allowedInterventions(nodes, state.name).then(setAllowed, () => setAllowed([]))
  }, [nodes, state.name])
  const possible = allowed.filter(({ call }) => call !== (state.suspension ? 'suspend' : 'resume'))
  return (
    <div class="actions">
      {possible.map((intervention) => (
        <button
          key={intervention.title}
          type="button"
          class={isDestructive(intervention) ? 'danger' : undefined}
          disabled={endsClaims(intervention) && state.holderCount === 0}
          onClick={() => setChosen({ intervention, state })}
        >
          {isDestructive(intervention) && <Icon name="bad" />}
          {intervention.title}…
        </button>
      ))}
      {chosen && <Confirm {...chosen} nodes={nodes} onClose={() => setChosen(undefined)} />}
    </div>
  )
}

interface ConfirmProps extends InterveneProps {
  readonly intervention: InterventionChoice
  readonly onClose: () => void
}

/** `state` is what the user saw. If it has one holder, only that claim is affected, and never its successor. */
function Confirm({ nodes, intervention, state, onClose }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [problem, setProblem] = useState<unknown>()
  const [isPending, setPending] = useState(false)
  useEffect(() => dialog.current!.showModal(), [])
  const { title, effect } = intervention
  const holder = state.holderCount === 1 ? state.holders[0] : undefined
  const close = (): void => dialog.current?.close()
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const note = String(new FormData(event.target as HTMLFormElement).get('note'))
    setPending(true)
    intervene(nodes, intervention, { name: state.name, token: holder?.token ?? 0, note })
      .then(close, setProblem)
      .finally(() => setPending(false))
  }
  const affected = holder
    ? `${ownerText(holder)}, token ${holder.token}`
    : `All holders, now ${state.holderCount}`
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="confirm-title">
      <form onSubmit={submit}>
        <h2 id="confirm-title">
          {title}: <Escaped text={state.name} />
        </h2>
        {isDestructive(intervention) ? <Callout tone="bad">{effect}</Callout> : <p>{effect}</p>}
        {endsClaims(intervention) && (
          <p>
            <span class="note">Affects</span> <Escaped text={affected} />
          </p>
        )}
        <label>
          Who does this, and why? The holders can read it.
          <input name="note" maxlength={256} autocomplete="off" required />
        </label>
        <Problem of={{ problem, readAt: undefined }} />
        <div class="actions">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDestructive(intervention) ? 'main danger' : 'main'}
            disabled={isPending}
          >
            {title}
          </button>
        </div>
      </form>
    </dialog>
  )
}

function isDestructive({ call }: InterventionChoice): boolean {
  return call === 'forceRelease'
}

function endsClaims({ call }: InterventionChoice): boolean {
  return call === 'forceRelease' || call === 'requestRelease'
}
