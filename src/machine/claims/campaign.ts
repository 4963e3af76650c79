import type { Claim } from '../names/queues.js'

/**
 * Guesses whether the claim is a candidate in an election, which differs from a lock only in that it
 * publishes a value. Only metrics use this guess.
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
