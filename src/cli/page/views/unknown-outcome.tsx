import { useRef, useState } from 'preact/hooks'
import { unknownOutcome } from '../../printing/name.js'
import { commandFor } from '../../printing/shell-word.js'
import { Escaped } from './marks.js'
import { Panel } from './panel.js'

interface UnknownOutcomeProps {
  readonly name: string
  readonly description: string | undefined
}

export function UnknownOutcome({ name, description }: UnknownOutcomeProps) {
  return (
    <Panel title="Unknown outcome">
      <div class="commands">
        <p>
          <Escaped text={unknownOutcome(name, description)} /> Find out whether its work took effect, and run
          one of these commands.
        </p>
        <Command
          title="It took effect. This cannot be undone."
          verdict="done"
          command={commandFor('settle', name, '--done')}
        />
        <Command
          title="It had no effect, so the next caller runs it."
          verdict="not done"
          command={commandFor('settle', name, '--not-done')}
        />
      </div>
    </Panel>
  )
}

function Command({ title, verdict, command }: Readonly<Record<'title' | 'verdict' | 'command', string>>) {
  const text = useRef<HTMLElement>(null)
  const [outcome, setOutcome] = useState('')
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(command)
      setOutcome('Copied.')
    } catch {
      // Select the text instead, because browsers deny the clipboard to remote pages without TLS.
      getSelection()?.selectAllChildren(text.current!)
      setOutcome('The command is selected. Copy it with the keyboard.')
    }
  }
  return (
    <div class="command">
      <p class="note">
        {title} <strong role="status">{outcome}</strong>
      </p>
      <code ref={text}>{command}</code>
      <button
        type="button"
        aria-label={`Copy the command for ${verdict}`}
        onClick={copy}
        onBlur={() => setOutcome('')}
      >
        Copy
      </button>
    </div>
  )
}
