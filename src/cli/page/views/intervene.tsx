import { useEffect, useRef, useState } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import { unavailability } from '../../printing/name.js'
import { allowedInterventions, type InterventionChoice, intervene } from '../interventions.js'
import { useLive } from '../live.js'
import { isPartlyHidden } from '../names.js'
import type { Nodes } from '../nodes.js'
import { HolderChoice } from './holder-choice.js'
import { Icon } from './icons.js'
import { Escaped, EscapedName } from './marks.js'
import { Callout, Problem } from './problem.js'

interface ChosenIntervention {
  readonly intervention: InterventionChoice
  /** The name's state when the dialog opened. A forced release applies only to a holder listed here. */
  readonly state: NameInfo
}

/** What the user may do to a name, and the intervention whose dialog is open. */
interface InterventionOffer {
  readonly allowed: readonly InterventionChoice[]
  /** True if the user may not read all names, so a claim may have more names than are shown. */
  readonly hasHiddenNames: boolean
  readonly problem: unknown
  readonly chosen: ChosenIntervention | undefined
  readonly choose: (chosen: ChosenIntervention | undefined) => void
}

export function useInterventions(
  nodes: Nodes,
  name: string,
  choices: readonly InterventionChoice[],
): InterventionOffer {
  // Cache the permissions after the first successful check.
  const known = useRef<[allowed: readonly InterventionChoice[], hasHiddenNames: boolean]>(undefined)
  const { value: [allowed, hasHiddenNames] = [[], true], problem } = useLive(async () => {
    known.current ??= await Promise.all([
      allowedInterventions(nodes, name, choices),
      isPartlyHidden(nodes, ''),
    ])
    return known.current
  }, name)
  const [chosen, choose] = useState<ChosenIntervention>()
  return { allowed, hasHiddenNames, problem, chosen, choose }
}

interface InterveneProps {
  readonly nodes: Nodes
  readonly state: NameInfo
  readonly of: InterventionOffer
}

/** Shows a button for each allowed intervention that would have an effect, and its confirmation dialog. */
export function Intervene({
  nodes,
  state,
  of: { allowed, hasHiddenNames, problem, chosen, choose },
}: InterveneProps) {
  const actions = useRef<HTMLDivElement>(null)
  const possible = allowed.filter(({ call }) => call !== (state.suspension ? 'suspend' : 'resume'))
  const onClose = (hasTried: boolean): void => {
    choose(undefined)
    // Move the focus off the button that opened the dialog, which the intervention may disable or remove.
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
          onClick={() => choose({ intervention, state })}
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

interface ConfirmProps extends ChosenIntervention, Pick<InterventionOffer, 'hasHiddenNames'> {
  readonly nodes: Nodes
  readonly onClose: (hasTried: boolean) => void
}

/** The dialog cannot be closed while its request is pending, because that would not cancel the request. */
function Confirm({ nodes, intervention, state, hasHiddenNames, onClose }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const hasTried = useRef(false)
  const [problem, setProblem] = useState<unknown>()
  const [isPending, setPending] = useState(false)
  const [result, setResult] = useState<string>()
  const closeButton = useRef<HTMLButtonElement>(null)
  useEffect(() => dialog.current!.showModal(), [])
  useEffect(() => {
    if (result !== undefined && !isPending) closeButton.current!.focus()
  }, [result, isPending])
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
      .then((text) => (text === undefined ? close() : setResult(text)), setProblem)
      .finally(() => setPending(false))
  }
  return (
    <dialog
      ref={dialog}
      closedby={isPending ? 'none' : 'closerequest'}
      onCancel={(event) => isPending && event.preventDefault()}
      onClose={() => onClose(hasTried.current)}
      aria-labelledby="confirm-title"
    >
      <form onSubmit={submit}>
        <h2 id="confirm-title">
          {title}: <EscapedName text={state.name} />
        </h2>
        {isDestructive(intervention) ? <Callout tone="bad">{effect}</Callout> : <p>{effect}</p>}
        {call === 'resume' && (
          <Callout tone="paused">
            It is <Escaped text={unavailability(state)!} />.
          </Callout>
        )}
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
            <input
              name="note"
              maxlength={256}
              autocomplete="off"
              required
              pattern=".*\S.*"
              title="Write more than spaces."
            />
          </label>
        )}
        <Problem of={{ problem, readAt: undefined }} />
        {result !== undefined && <p role="status">{result}</p>}
        <div class="actions">
          <button ref={closeButton} type="button" onClick={close} disabled={isPending}>
            {result === undefined ? 'Cancel' : 'Close'}
          </button>
          <button
            type="submit"
            class={isDestructive(intervention) ? 'main danger' : 'main'}
            disabled={isPending || (call === 'runSchedule' && result !== undefined)}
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
