import { execFileSync } from 'node:child_process'
import { cpSync, existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** What each step of a release needs to know. */
export interface ReleasePlan {
  readonly version: string
  /** The web address of the project's repository, or an empty string. */
  readonly home: string
  /** The directory for the files of the release. */
  readonly out: string
  /** A directory that is removed at the end. */
  readonly scratch: string
}

/** scripts/publishing/install fills this directory. */
export const TOOLS: string = resolve('scripts/publishing/tools')

/** Returns the stdout of a program. If it fails, the error has all its output. */
export function execute(
  [program, ...args]: readonly [string, ...string[]],
  cwd = '.',
  env: NodeJS.ProcessEnv = {},
): string {
  try {
    return execFileSync(program, args, {
      cwd,
      env: { ...process.env, ...env },
      encoding: 'utf8',
      stdio: 'pipe',
    })
  } catch (error) {
    const { message, stdout } = error as Error & { stdout?: string }
    throw new Error(`${message}\n${stdout ?? ''}`)
  }
}

/** Lists the files of a folder that git does not ignore. */
export function sourcesIn(folder: string): string[] {
  const listed = execute(['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'], folder)
  return listed.split('\0').filter((path) => path !== '' && existsSync(join(folder, path)))
}

/** Copies those files and the licence, so that no leftover of a build gets into a release. */
export function copySources(folder: string, target: string): void {
  for (const path of sourcesIn(folder)) cpSync(join(folder, path), join(target, path), { dereference: true })
  cpSync('LICENSE', join(target, 'LICENSE'))
}

/** Packs a folder of `scratch`. Its files belong to root, or else a user with the builder's id could change an installation. */
export function packFolder({ out, scratch }: ReleasePlan, name: string): void {
  execute(['chmod', '-R', 'a+rX,go-w', name], scratch)
  execute(
    ['tar', '--owner=0', '--group=0', '--numeric-owner', '-czf', join(out, `${name}.tar.gz`), name],
    scratch,
  )
}
