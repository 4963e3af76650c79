import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'

/** A file of this repository; `path` is relative to its root, with forward slashes. */
export interface TextFile {
  readonly path: string
  readonly text: string
}

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))

/** These are also skipped where there is no git to ask. */
const NOT_OURS = new Set(['node_modules', 'dist', 'data', '.git'])

/** All files of the repository, generated ones included. */
export const files: readonly TextFile[] = pathsIn(ROOT).map((path) => ({ path, text: readText(path) }))
export const sources = files.filter(({ path }) => /\.tsx?$/.test(path))

/** Lists the files below `root`, without those that git ignores. */
export function pathsIn(root: string): string[] {
  const args = ['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory']
  const ignored = new Set(spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.split(/\/?\0/))
  const below = (folder: string): string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = posix.join(folder, entry.name)
      if (NOT_OURS.has(entry.name) || ignored.has(path)) return []
      return entry.isDirectory() ? below(path) : [path]
    })
  return below('')
}

export function readText(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8')
}
