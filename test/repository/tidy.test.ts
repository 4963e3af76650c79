import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { generatedPages } from '../../scripts/build/pages/pages.js'
import { brokenLinks } from '../../scripts/publishing/site/links.js'
import { RefusalCode } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { SHORTCUTS } from './tidy/banned.js'
import { bannedText, longComments, repeatedTypes, untestedFaults } from './tidy/checks.js'
import { files, readText, sources } from './tidy/files.js'
import { forbiddenImports } from './tidy/layering.js'
import { datedPages, missingPages } from './tidy/manual.js'

/**
 * Style is a test: each of these reads the whole repository, and says what to do instead. `npm run verify` runs
 * them, and has biome and knip check the rest: import cycles, long files and functions, and what nothing uses.
 */

function none(breaches: readonly string[]): void {
  assert.ok(breaches.length === 0, `\n${breaches.join('\n')}`)
}

describe('tidy', () => {
  it('each layer imports only what it may', () => none(forbiddenImports(sources)))

  it('no shortcuts are left, and the cores are deterministic', () => none(bannedText(files, SHORTCUTS)))

  it('comments are no wider than the code', () => none(longComments(files)))

  it('each type name is declared once', () => none(repeatedTypes(sources)))

  it('each fault has a test that names it', () => none(untestedFaults(sources)))

  it('no folder is named utils, helpers or common', () => {
    const vague = files.filter(({ path }) => /(^|\/)(utils?|helpers?|common|shared|misc|lib)\//.test(path))
    none(
      vague.map(({ path }) => `${path} is in a folder that says nothing; name the folder after its one idea`),
    )
  })

  it('links in Markdown lead somewhere', () => none(brokenLinks(files)))

  it('the pages and sections that the code refers to exist', () => none(missingPages(files)))

  it('pages have no dates', () => none(datedPages(files)))

  it('the generated pages are current', () => {
    const outdated = generatedPages().filter(({ path, text }) => readText(path) !== text)
    none(outdated.map(({ path }) => `${path} is out of date; run: npm run generate`))
  })

  it('each code of the contract is in the list of errors', () => {
    const codes = Object.keys(RefusalCode).filter((code) => /^(?!UNSPECIFIED)[A-Z]/.test(code))
    const page = readText('docs/reference/errors.md')
    none(codes.filter((code) => !page.includes(`| \`${code}\``)).map((code) => `add ${code} to errors.md`))
  })

  it('each feature in the comparison links to its test', () => {
    const [table] = /^\| +\| Lockkeeper(?:.*\n\|)*.*/m.exec(readText('docs/use/which-lock.md'))!
    const rows = table.split('\n').slice(2)
    const untested = rows.filter((row) => !row.split('|')[2]!.includes('](../../test/'))
    none(
      untested.map(
        (row) => `the comparison has "${row.split('|')[1]!.trim()}"; link to its test in the second column`,
      ),
    )
  })
})
