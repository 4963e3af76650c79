import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { commandLineSurface } from './command-line.js'
import { librarySurface, type Member } from './library.js'
import { outputsSurface } from './outputs.js'
import { settingsSurface } from './settings.js'
import { sqlSurface } from './sql.js'

/**
 * Everything of this build that programs may rely on, except the contract, one fact in each line. An addition to the
 * product only adds lines. `required` and `isListed`: see `librarySurface`.
 */
export async function surfaceOfBuild(
  isListed: (name: string) => boolean = () => true,
): Promise<{ lines: Set<string>; required: Member[] }> {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-surface-'))
  try {
    const { lines, required } = await librarySurface(directory, isListed)
    const all = [
      ...lines,
      ...commandLineSurface(),
      ...settingsSurface(),
      ...sqlSurface(),
      ...(await outputsSurface()),
    ]
    return { lines: new Set(all.map((line) => line.trim()).sort()), required }
  } finally {
    await rm(directory, { recursive: true })
  }
}
