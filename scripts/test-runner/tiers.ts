import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { type Declaration, declarationsIn } from './declarations.js'

/** Lists the sources as paths below `test/` without `.test.ts`, so that leftovers in dist/ don't run. */
export function testFiles(directory = 'test', prefix = ''): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return /^(.*)\.test\.ts$/.exec(prefix + entry.name)?.[1] ?? []
    if (entry.name === 'node_modules') return []
    return testFiles(`${directory}/${entry.name}`, `${prefix}${entry.name}/`)
  })
}

/** The folder below `test/` is the tier. scripts/tools says what each one needs. */
export function tierOf(file: string): string {
  return file.split('/')[0]!
}

/** The files of a part are reported in one line. It is a tier, or one of its folders. */
export function partOf(file: string): string {
  return posix.dirname(file).split('/').slice(0, 2).join('/')
}

/** The files of these tiers start programs that are not ours, and need the npm packages of all groups. */
export function usesOtherPrograms(tier: string): boolean {
  return ['clients', 'compatibility', 'packaging', 'chaos'].includes(tier)
}

/** True if the file measures real time, or needs all cores. Nothing else runs next to it. */
export function runsAlone(file: string): boolean {
  return file.endsWith('-timing') || declares(file, 'alone')
}

/** Returns the folder whose process the file shares, if there is one. Loading the product costs more than most unit tests. */
export function sharedFolderOf(file: string): string | undefined {
  const mayShare = ['unit', 'releases'].includes(tierOf(file))
  return mayShare && !runsAlone(file) && !declares(file, 'own-process') ? posix.dirname(file) : undefined
}

export function declares(file: string, declaration: Declaration): boolean {
  const path = `test/${file}.test.ts`
  return declarationsIn(path, readFileSync(path, 'utf8')).includes(declaration)
}
