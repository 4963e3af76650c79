import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { commandLineSurface } from './command-line.js'
import { librarySurface } from './library.js'
import { outputsSurface } from './outputs.js'
import { settingsSurface } from './settings.js'
import { sqlSurface } from './sql.js'

/**
 * Everything of this build that programs may rely on, except the contract, one fact in each line. An addition to the
 * product only adds lines. `recorded`: see `librarySurface`.
 */
export async function surfaceOfBuild(recorded?: readonly string[]): Promise<Set<string>> {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-surface-'))
  try {
    const all = [
      ...(await librarySurface(directory, recorded)),
      ...commandLineSurface(),
      ...settingsSurface(),
      ...sqlSurface(),
      ...(await outputsSurface()),
    ]
    return new Set(all.map((line) => line.trim()).sort())
  } finally {
    await rm(directory, { recursive: true })
  }
}
