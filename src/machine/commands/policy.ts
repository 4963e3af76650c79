/** What an access policy can name without defining it. */

/** What rules allow or deny. */
export const POLICY_VERBS = [
  'acquire',
  'read',
  'watch',
  'release-others',
  'force',
  'admin',
  'backup',
  'members',
] as const
export type PolicyVerb = (typeof POLICY_VERBS)[number]

/** These roles are part of every policy. The first one allows everything. */
export const ADMIN_ROLE = 'admin'
/** Of nodes, which rejoin the cluster as clients of its other nodes. */
export const NODE_ROLE = 'node'

const TOKEN_ID_LENGTH = 12

/** By which people name a static token: the beginning of its hash. */
export function tokenId(hash: string): string {
  return hash.slice(0, TOKEN_ID_LENGTH)
}

/** A revocation names certificates by a selector: see `Revocation` in the contract. */
export function isSelector(text: string): boolean {
  return /^(key:[0-9a-f]{64}|name:.+|node:[1-9]\d{0,2}(@[\w.-]{1,64})?)$/s.test(text)
}

export function isNodeSelector(selector: string): boolean {
  return selector.startsWith('node:')
}

/** True for a selector such as `node:4@orders`. */
export function namesCluster(selector: string): boolean {
  return isNodeSelector(selector) && selector.includes('@')
}
