import type { GeneratedFile } from '../generate/files.js'
import { limitsPart } from '../generate/limits-page.js'
import { withGeneratedPart } from '../generate/markdown.js'
import { own } from '../package/manifest.js'
import { commandLinePage } from './command-line-page.js'
import { configurationPart } from './configuration-page.js'
import { stampedFiles, withLinks } from './stamped-files.js'

/** The generated pages of the manual and the copies of the version, as they should be. */
export function generatedPages(): readonly GeneratedFile[] {
  return [
    partlyGenerated('docs/reference/limits.md', limitsPart()),
    partlyGenerated('docs/reference/configuration.md', configurationPart()),
    { path: 'docs/reference/command-line.md', text: commandLinePage() },
    ...stampedFiles(),
    { path: 'package.json', text: `${JSON.stringify(withLinks(own), undefined, 2)}\n` },
  ]
}

function partlyGenerated(path: string, part: string): GeneratedFile {
  return { path, text: withGeneratedPart(path, part) }
}
