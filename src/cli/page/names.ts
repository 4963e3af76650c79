import { type NameInfo, toNameInfo } from '../../client/reading/info.js'
import { HiddenNames } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CALLS } from './calls.js'
import { claimHistory } from './claim-history.js'
import type { Nodes } from './nodes.js'

const PAGE_SIZE = 1_000
/** The most names that the page reads every second. */
export const NAMES_MAX = 10_000

/**
 * Resolves with up to `NAMES_MAX` names that begin with `prefix`, and records their claims in the history.
 */
export async function namesIn(nodes: Nodes, prefix: string): Promise<readonly NameInfo[]> {
  const names: NameInfo[] = []
  for (let hasMore = true; hasMore && names.length < NAMES_MAX;) {
    const after = names.at(-1)?.name ?? ''
    const page = await nodes.call(CALLS.listNames, { prefix, after, pageSize: PAGE_SIZE })
    names.push(...page.names.map(toNameInfo))
    hasMore = page.hasMore
  }
  claimHistory.record(names, Date.now())
  return names
}

/** Whether a listing leaves out names that the user may not read. */
export async function isPartlyHidden(nodes: Nodes, prefix: string): Promise<boolean> {
  const { hidden } = await nodes.call(CALLS.listNames, { prefix, after: '', pageSize: 1 })
  return hidden !== HiddenNames.UNSPECIFIED
}
