/** Writes the generated pages. They load the product, so this runs after its code has been generated and compiled. */
import { writeFileSync } from 'node:fs'
import { generatedPages } from './pages.js'

for (const { path, text } of generatedPages()) writeFileSync(path, text)
