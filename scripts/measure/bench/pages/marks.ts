/** A mark, and the table or paragraph after it. */
const MARKED = /^(<!-- measured: (\S+) -->\n\n)(?:.+\n)+/gm

export const PERFORMANCE_PAGE = 'docs/reference/performance.md'
export const MEASURED_PAGES = ['README.md', PERFORMANCE_PAGE]

/** Replaces what follows each mark, and leaves the rest of the page as it is. A mark without a text keeps what it has. */
export function fillMarks(page: string, textOf: (name: string) => string | undefined): string {
  return page.replace(MARKED, (old, mark: string, name: string) => {
    const text = textOf(name)
    return text === undefined ? old : `${mark}${text}\n`
  })
}
