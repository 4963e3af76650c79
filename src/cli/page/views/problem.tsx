import type { Live } from '../live.js'

/** Why something could not be read, and of when what is shown is. Shows nothing without a problem. */
export function Problem({
  of: { problem, readAt },
}: {
  readonly of: Pick<Live<unknown>, 'problem' | 'readAt'>
}) {
  if (problem === undefined) return null
  const age = readAt === undefined ? '' : ` What is shown is of ${readAt.toLocaleTimeString()}.`
  return (
    <p class="warning" role="alert">
      {(problem as Error).message}.{age}
    </p>
  )
}
