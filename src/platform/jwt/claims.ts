/** Claims whose one string is a list with spaces: RFC 8693, section 4.2, and its spelling at Microsoft. */
const LISTS_WITH_SPACES = ['scope', 'scp']

/**
 * The claim with this name, or else at this path, as in `realm_access.roles`. The names on a path may have dots of their
 * own, as in `kubernetes.io.namespace`. Undefined if there is none.
 */
export function claimAt(claims: unknown, path: string): unknown {
  if (!isObject(claims)) return undefined
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end)
    if (!Object.hasOwn(claims, name)) continue
    const found = end === path.length ? claims[name] : claimAt(claims[name], path.slice(end + 1))
    if (found !== undefined) return found
  }
  return undefined
}

/** The strings in the value of a claim, each once. */
export function rolesIn(value: unknown, claim: string): string[] {
  const isList = typeof value === 'string' && LISTS_WITH_SPACES.includes(claim)
  const all = isList ? value.split(' ').filter((role) => role !== '') : [value].flat()
  return [...new Set(all.filter((role) => typeof role === 'string'))]
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}
