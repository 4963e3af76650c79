import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { commandLineSurface } from './command-line.js'
import { librarySurface } from './library.js'
import { outputsSurface } from './outputs.js'
import { settingsSurface } from './settings.js'

/**
 * Everything of this build that programs may rely on, except the contract, one fact in each line. An addition to the
 * product only adds lines. `isListed`: see `librarySurface`.
 */
export async function surfaceOfBuild(isListed: (name: string) => boolean = () => true): Promise<Set<string>> {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-surface-'))
  try {
    const declared = [
      ...(await librarySurface(directory, isListed)),
      ...commandLineSurface(),
      ...settingsSurface(),
    ]
    return new Set([...declared, ...(await outputsSurface())].map((line) => line.trim()).sort())
  } finally {
    await rm(directory, { recursive: true })
  }
}
