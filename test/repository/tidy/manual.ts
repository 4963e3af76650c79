import type { TextFile } from './files.js'

/** The manual is short, and describes the product as it is. Each check returns a sentence for every breach. */

const PAGE = /^(README\.md|raft\/README\.md|docs\/.*\.md)$/

const CODE = /^ *```[\s\S]*?^ *```|`[^`\n]*`/gm
const MONTH =
  '(Jan(uary)?|Feb(ruary)?|Mar(ch)?|Apr(il)?|May|June?|July?|Aug(ust)?|Sep(tember)?|Oct(ober)?|Nov(ember)?|Dec(ember)?)'
const DATE = new RegExp(`\\b(\\d{4}-\\d\\d-\\d\\d|\\d\\d? ${MONTH}|${MONTH} (\\d\\d?|\\d{4}))\\b`, 'g')

/** Matches a path below docs/, and the quoted heading before it if there is one. */
const REFERENCE = /(?:"([^"\n]+)" (?:in|of) )?(?<![\w/])(docs\/[\w/-]+\.md)/g

/** Dates in code are examples, and are allowed. */
export function datedPages(files: readonly TextFile[]): string[] {
  return pagesIn(files).flatMap(({ path, text }) => {
    const prose = text.replace(CODE, (code) => code.replace(/[^\n]/g, ' '))
    return [...prose.matchAll(DATE)].map(({ 0: date, index }) => {
      const line = prose.slice(0, index).split('\n').length
      return `${path}:${line} has the date "${date}"; say what is true, and leave the history to the commits`
    })
  })
}

/** Checks what messages, comments and alerts refer to. Markdown has links instead, and the checks plant wrong references. */
export function missingPages(files: readonly TextFile[]): string[] {
  const pages = new Map(pagesIn(files).map(({ path, text }) => [path, text]))
  return files
    .filter(({ path }) => !/\.md$|^test\/repository\/tidy\//.test(path))
    .flatMap(({ path, text }) =>
      [...text.replaceAll('\\"', '"').matchAll(REFERENCE)]
        .filter(([, heading, page]) => !pages.get(page!)?.includes(heading ? `# ${heading}` : ''))
        .map(([reference]) => `${path} refers to ${reference}, which is not there; correct the reference`),
    )
}

function pagesIn(files: readonly TextFile[]): TextFile[] {
  return files.filter(({ path }) => PAGE.test(path))
}
