/**
 * Records what this build promises to all later ones, in `test/releases/recorded/<version>/`. Run it once for each
 * release, after the version is set: `node dist/test/releases/record/main.js`. It never replaces a file.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliCompressSync } from 'node:zlib'
import { version } from '../../../src/platform/version.js'
import { asRecorded, RECORDED, ROOT } from '../recordings.js'
import { javaSurface } from '../surface/java.js'
import { clientSurface } from '../surface/other-languages.js'
import { surfaceOfBuild } from '../surface/surface.js'
import { recordConversation } from './conversation.js'
import { recordFiles } from './files.js'
import { recordLogs } from './logs.js'

const compressed = (value: object): Buffer => brotliCompressSync(JSON.stringify(asRecorded(value)))

const FILES: Readonly<Record<string, () => Promise<Buffer | string>>> = {
  'logs.json.br': async () => compressed(await recordLogs()),
  'contract.binpb': async () => readFileSync(join(ROOT, 'src/protocol/lockkeeper.binpb')),
  'surface.txt': async () => `${[...(await surfaceOfBuild())].join('\n')}\n`,
  'python.txt': async () => `${(await clientSurface('python')).join('\n')}\n`,
  'go.txt': async () => `${(await clientSurface('go')).join('\n')}\n`,
  'java.txt': async () => `${(await javaSurface()).join('\n')}\n`,
  'conversation.json.br': async () => compressed(await recordConversation()),
  'files.json.br': async () => compressed(await recordFiles()),
}

mkdirSync(join(RECORDED, version), { recursive: true })
for (const [name, record] of Object.entries(FILES)) {
  const path = join(RECORDED, version, name)
  const exists = existsSync(path)
  if (!exists) writeFileSync(path, await record())
  console.log(`${exists ? 'kept' : 'wrote'} ${path}`)
}
// A client of the recorded cluster is still trying to reach it.
process.exit()
