/** Claims whose value is a space-separated list (RFC 8693, section 4.2). `scp` is Microsoft's spelling. */
const LISTS_WITH_SPACES = ['scope', 'scp']

/**
 * Looks up a claim by name or by dotted path, such as `realm_access.roles`. A path segment may itself contain
 * dots, as in `kubernetes.io.namespace`.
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

/** Returns the distinct strings in a claim's value. */
export function rolesIn(value: unknown, claim: string): string[] {
  const isList = typeof value === 'string' && LISTS_WITH_SPACES.includes(claim)
  const all = isList ? value.split(' ').filter((role) => role !== '') : [value].flat()
  return [...new Set(all.filter((role) => typeof role === 'string'))]
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}
