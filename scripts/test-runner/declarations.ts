/**
 * A test file says in its first line how it is run, as in `// runner: own-process, full-only`.
 *
 * - `own-process`: it measures or changes its process, so it shares that with no other file.
 * - `alone`: it needs all cores, so nothing runs next to it.
 * - `long`: it may take an hour, instead of 15 minutes.
 * - `full-only`: the gate leaves it out.
 * - `full-build`: it needs the bundles or the page, although its imports do not show that.
 */
const DECLARATIONS = ['own-process', 'alone', 'long', 'full-only', 'full-build'] as const
export type Declaration = (typeof DECLARATIONS)[number]

/** Throws if the file declares something unknown. */
export function declarationsIn(path: string, source: string): Declaration[] {
  const words = /^\/\/ runner: (.*)/.exec(source)?.[1]?.split(', ') ?? []
  return words.map((word) => {
    const known = DECLARATIONS.find((declaration) => declaration === word)
    if (known === undefined) throw new Error(`${path} declares "${word}"; write ${DECLARATIONS.join(' or ')}`)
    return known
  })
}
