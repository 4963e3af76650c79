import { useEffect, useRef, useState } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import { formatCount } from '../../printing/count.js'
import { allowedInterventions, type InterventionChoice, intervene } from '../interventions.js'
import { useLive } from '../live.js'
import { isPartlyHidden } from '../names.js'
import type { Nodes } from '../nodes.js'
import { HolderChoice } from './holder-choice.js'
import { Icon } from './icons.js'
import { Escaped } from './marks.js'
import { Callout, Problem } from './problem.js'

interface InterveneProps {
  readonly nodes: Nodes
  readonly state: NameInfo
}

/** A button for each intervention that the user may do and that would have an effect, and a dialog that says which. */
export function Intervene({
  nodes,
  state,
  choices,
}: InterveneProps & { readonly choices: readonly InterventionChoice[] }) {
  // The check is repeated until it has succeeded once.
  const known = useRef<[allowed: readonly InterventionChoice[], hasHiddenNames: boolean]>(undefined)
  const { value: [allowed, hasHiddenNames] = [[], true], problem } = useLive(async () => {
    known.current ??= await Promise.all([
      allowedInterventions(nodes, state.name, choices),
      isPartlyHidden(nodes, ''),
    ])
    return known.current
  }, state.name)
  const actions = useRef<HTMLDivElement>(null)
  const [chosen, setChosen] = useState<Pick<ConfirmProps, 'intervention' | 'state'>>()
  const possible = allowed.filter(({ call }) => call !== (state.suspension ? 'suspend' : 'resume'))
  const onClose = (hasTried: boolean): void => {
    setChosen(undefined)
    // The dialog has returned the focus to its button, which the intervention may disable or remove.
    if (hasTried || document.activeElement === document.body) actions.current?.focus()
  }
  return (
    <div ref={actions} class="actions" tabIndex={-1}>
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
      {problem !== undefined && <p class="note">Still checking what you may do…</p>}
      {chosen && <Confirm {...chosen} nodes={nodes} hasHiddenNames={hasHiddenNames} onClose={onClose} />}
    </div>
  )
}

interface ConfirmProps extends InterveneProps {
  readonly intervention: InterventionChoice
  /** The user may not read all names, so a claim may have more than it shows. */
  readonly hasHiddenNames: boolean
  readonly onClose: (hasTried: boolean) => void
}

/** `state` is what the user saw. Only a claim in it can be forced, and never its successor. */
function Confirm({ nodes, intervention, state, hasHiddenNames, onClose }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const hasTried = useRef(false)
  const [problem, setProblem] = useState<unknown>()
  const [isPending, setPending] = useState(false)
  const [askedCount, setAskedCount] = useState<number>()
  useEffect(() => dialog.current!.showModal(), [])
  const { title, effect, call } = intervention
  const close = (): void => dialog.current?.close()
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    const target = { name: state.name, token: Number(form.get('token')), note: String(form.get('note')) }
    hasTried.current = true
    setPending(true)
    setProblem(undefined)
    intervene(nodes, intervention, target)
      // Nothing else on the page shows that a release was requested.
      .then(call === 'requestRelease' ? setAskedCount : close, setProblem)
      .finally(() => setPending(false))
  }
  return (
    <dialog ref={dialog} onClose={() => onClose(hasTried.current)} aria-labelledby="confirm-title">
      <form onSubmit={submit}>
        <h2 id="confirm-title">
          {title}: <Escaped text={state.name} />
        </h2>
        {isDestructive(intervention) ? <Callout tone="bad">{effect}</Callout> : <p>{effect}</p>}
        {endsClaims(intervention) && (
          <HolderChoice
            state={state}
            isForced={isDestructive(intervention)}
            hasHiddenNames={hasHiddenNames}
          />
        )}
        {call !== 'runSchedule' && (
          <label>
            Who does this, and why? The holders can read it.
            <input name="note" maxlength={256} autocomplete="off" required />
          </label>
        )}
        <Problem of={{ problem, readAt: undefined }} />
        {askedCount !== undefined && (
          <p role="status">
            Asked {formatCount(askedCount, 'holder')} to release it. A holder can ignore this.
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={close}>
            {askedCount === undefined ? 'Cancel' : 'Close'}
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
