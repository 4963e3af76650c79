/** What happened to others during an attack. */
export interface Effects {
  readonly sessionsLost: number
  readonly elections: number
  readonly nodes: readonly { readonly isRunning: boolean }[]
}

/** Returns each way in which an attack has broken the promise of isolation. Being slow is not one. */
export function harmOf({ sessionsLost, elections, nodes }: Effects, leadersKilled = 0): string[] {
  const ended = nodes.filter(({ isRunning }) => !isRunning).length
  const harm: string[] = []
  if (sessionsLost > 0) harm.push(`sessions of other clients lost: ${sessionsLost}`)
  if (elections > leadersKilled) harm.push(`leaders deposed: ${elections - leadersKilled}`)
  if (ended > leadersKilled) harm.push(`nodes ended: ${ended - leadersKilled}`)
  return harm
}
