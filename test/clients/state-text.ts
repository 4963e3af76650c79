/** Every driver writes claims and states in this form. */
import type { ClaimInfo, NameInfo } from 'lockkeeper'

export function claimText({ id, token, mode, data, label, sessionLabel, owner }: ClaimInfo): string {
  return [id, token, mode, data, label || sessionLabel, owner].join(':')
}

export function stateText(state: NameInfo): string {
  const claims = [state.holders, state.waiters, state.members].map((list) => list.map(claimText).join())
  return `${state.name} ${state.holderCount}/${state.waiterCount}/${state.memberCount} ${claims.join(';')}`
}
