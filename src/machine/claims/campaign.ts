import type { Claim } from '../names/queues.js'

/**
 * Guesses whether the claim is that of a candidate: the machine stores an election as a lock, and only the value that a candidate
 * publishes sets it apart. Only metrics depend on this. The command line guesses in the same way.
 */
export function isCampaign({
  mode,
  data,
  options,
  names,
  keyed,
}: Pick<Claim, 'mode' | 'data' | 'options' | 'names' | 'keyed'>): boolean {
  return (
    data !== '' &&
    mode.kind === 'exclusive' &&
    options.fingerprint === undefined &&
    options.owner === '' &&
    names.length === 1 &&
    keyed === undefined
  )
}
