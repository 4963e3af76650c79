import type { GeneratedFile } from '../generate/files.js'
import { limitsPage } from '../generate/limits-page.js'
import { commandLinePage } from './command-line-page.js'
import { configurationPage } from './configuration-page.js'
import { stampedFiles } from './stamped-files.js'

/** The generated pages of the manual and the copies of the version, as they should be. */
export function generatedPages(): readonly GeneratedFile[] {
  return [
    { path: 'docs/reference/limits.md', text: limitsPage() },
    { path: 'docs/reference/configuration.md', text: configurationPage() },
    { path: 'docs/reference/command-line.md', text: commandLinePage() },
    ...stampedFiles(),
  ]
}
