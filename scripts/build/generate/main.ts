/**
 * Writes what follows from the definitions: see `src/protocol/schema/kinds.ts`. It is compiled without a check of the types,
 * because code may use a definition already that has yet to be generated.
 */
import { writeFileSync } from 'node:fs'
import { generated } from './files.js'

for (const { path, text } of generated()) writeFileSync(path, text)
