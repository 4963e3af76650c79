import { useEffect, useRef, useState } from 'preact/hooks'
import type { ClaimInfo, NameInfo } from '../../../client/reading/info.js'
import { ownerText } from '../../printing/claims.js'
import { formatCount } from '../../printing/count.js'
import { printable } from '../../printing/table.js'
import { allowedInterventions, type InterventionChoice, intervene } from '../interventions.js'
import { useLive } from '../live.js'
import type { Nodes } from '../nodes.js'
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
  const known = useRef<readonly InterventionChoice[]>(undefined)
  const { value: allowed = [], problem } = useLive(async () => {
    known.current ??= await allowedInterventions(nodes, state.name, choices)
    return known.current
  }, state.name)
  const [chosen, setChosen] = useState<Pick<ConfirmProps, 'intervention' | 'state'>>()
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
      {problem !== undefined && <p class="note">Still checking what you may do…</p>}
      {chosen && <Confirm {...chosen} nodes={nodes} onClose={() => setChosen(undefined)} />}
    </div>
  )
}

interface ConfirmProps extends InterveneProps {
  readonly intervention: InterventionChoice
  readonly onClose: () => void
}

/** `state` is what the user saw. Only a claim in it can be forced, and never its successor. */
function Confirm({ nodes, intervention, state, onClose }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null)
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
    setPending(true)
    setProblem(undefined)
    intervene(nodes, intervention, target)
      // Nothing else on the page shows that a release was requested.
      .then(call === 'requestRelease' ? setAskedCount : close, setProblem)
      .finally(() => setPending(false))
  }
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="confirm-title">
      <form onSubmit={submit}>
        <h2 id="confirm-title">
          {title}: <Escaped text={state.name} />
        </h2>
        {isDestructive(intervention) ? <Callout tone="bad">{effect}</Callout> : <p>{effect}</p>}
        {isDestructive(intervention) && <Consequences />}
        {endsClaims(intervention) && (
          <HolderChoice state={state} mayChooseAll={!isDestructive(intervention)} />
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

function Consequences() {
  return (
    <p class="note">
      If the holder has a lock delay or a minimum hold, a cooldown keeps the queue waiting. To end that early,
      run <code>lockkeeper lock NAME --steal -- true</code>. If the holder runs strict work, its outcome
      becomes unknown until you run <code>lockkeeper settle</code>.
    </p>
  )
}

/** Gives the form its field `token`. */
function HolderChoice({ state, mayChooseAll }: { readonly state: NameInfo; readonly mayChooseAll: boolean }) {
  const { holders, holderCount } = state
  const textOf = (holder: ClaimInfo): string => `${ownerText(holder)}, token ${holder.token}`
  if (holderCount === 1 && holders[0] !== undefined)
    return (
      <p>
        <span class="note">Affects</span> <Escaped text={textOf(holders[0])} />
        <input type="hidden" name="token" value={holders[0].token} />
      </p>
    )
  return (
    <label>
      Which holder?
      {holderCount > holders.length && ` These are the first ${holders.length} of ${holderCount}.`}
      <select name="token" required>
        <option value="">Choose one</option>
        {mayChooseAll && <option value="0">All holders</option>}
        {holders.map((holder) => (
          <option key={holder.token} value={holder.token}>
            {printable(textOf(holder))}
          </option>
        ))}
      </select>
    </label>
  )
}

function isDestructive({ call }: InterventionChoice): boolean {
  return call === 'forceRelease'
}

function endsClaims({ call }: InterventionChoice): boolean {
  return call === 'forceRelease' || call === 'requestRelease'
}
