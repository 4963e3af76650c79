import type { GeneratedFile } from '../generate/files.js'
import { limitsPage } from '../generate/limits-page.js'
import { own } from '../package/manifest.js'
import { commandLinePage } from './command-line-page.js'
import { configurationPage } from './configuration-page.js'
import { stampedFiles, withLinks } from './stamped-files.js'

/** The generated pages of the manual and the copies of the version, as they should be. */
export function generatedPages(): readonly GeneratedFile[] {
  return [
    { path: 'docs/reference/limits.md', text: limitsPage() },
    { path: 'docs/reference/configuration.md', text: configurationPage() },
    { path: 'docs/reference/command-line.md', text: commandLinePage() },
    ...stampedFiles(),
    { path: 'package.json', text: `${JSON.stringify(withLinks(own), undefined, 2)}\n` },
  ]
}
