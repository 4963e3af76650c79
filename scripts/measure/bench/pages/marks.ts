/** A mark, and the table or paragraph after it. */
const MARKED = /^(<!-- measured: (\S+) -->\n\n)(?:.+\n)+/gm

export const MEASURED_PAGES = ['README.md', 'docs/reference/performance.md']

/** Replaces what follows each mark, and leaves the rest of the page as it is. */
export function fillMarks(page: string, textOf: (name: string) => string): string {
  return page.replace(MARKED, (_, mark: string, name: string) => `${mark}${textOf(name)}\n`)
}
