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

/** The built-in role that allows everything. */
export const ADMIN_ROLE = 'admin'
/** The built-in role of nodes, which need it to call the other nodes when they rejoin the cluster. */
export const NODE_ROLE = 'node'

const TOKEN_ID_LENGTH = 12

/** Returns the short id by which people refer to a static token. */
export function tokenId(hash: string): string {
  return hash.slice(0, TOKEN_ID_LENGTH)
}

/** True if the text is a valid selector of certificates: see `Revocation` in `lockkeeper.proto`. */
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
