import { useEffect, useRef, useState } from 'preact/hooks'
import { allowedInterventions, type InterventionChoice, intervene } from '../interventions.js'
import type { Nodes } from '../nodes.js'
import { Problem } from './problem.js'

interface InterveneProps {
  readonly nodes: Nodes
  readonly name: string
  readonly isSuspended: boolean
}

/** A button for each intervention that the user may do, and a dialog that says what it will do. */
export function Intervene({ nodes, name, isSuspended }: InterveneProps) {
  const [allowed, setAllowed] = useState<readonly InterventionChoice[]>([])
  const [chosen, setChosen] = useState<InterventionChoice>()
  useEffect(() => {
    allowedInterventions(nodes, name).then(setAllowed, () => setAllowed([]))
  }, [nodes, name])
  const possible = allowed.filter(({ call }) => call !== (isSuspended ? 'suspend' : 'resume'))
  return (
    <div class="actions">
      {possible.map((intervention) => (
        <button key={intervention.title} type="button" onClick={() => setChosen(intervention)}>
          {intervention.title}…
        </button>
      ))}
      {chosen && (
        <Confirm
          intervention={chosen}
          name={name}
          confirm={(note) => intervene(nodes, chosen, name, note)}
          close={() => setChosen(undefined)}
        />
      )}
    </div>
  )
}

interface ConfirmProps {
  readonly intervention: InterventionChoice
  readonly name: string
  readonly confirm: (note: string) => Promise<void>
  readonly close: () => void
}

function Confirm({ intervention: { title, effect }, name, confirm, close }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [problem, setProblem] = useState<unknown>()
  useEffect(() => dialog.current!.showModal(), [])
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const note = String(new FormData(event.target as HTMLFormElement).get('note'))
    confirm(note).then(close, setProblem)
  }
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby="confirm-title">
      <form onSubmit={submit}>
        <h2 id="confirm-title">
          {title}: {name}
        </h2>
        <p>{effect}</p>
        <label>
          Who does this, and why? The holders can read it.
          <input name="note" maxlength={256} required />
        </label>
        <Problem of={{ problem, readAt: undefined }} />
        <div class="actions">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class="main">
            {title}
          </button>
        </div>
      </form>
    </dialog>
  )
}
