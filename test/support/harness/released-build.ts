import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, readdir, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { ROOT } from '../../releases/recordings.js'

/** The release from which clusters are upgraded in tests. */
export const PREVIOUS = { version: '0.11.0', commit: '5fc97602', level: 8 }

/** From 0.3.0 on, a release runs from the bundles that this module of its own makes. */
const BUNDLER = './dist/scripts/build/package/programs.js'

/** For the option `skip` of a test: a shallow clone or an exported tree does not have earlier commits. */
export function needsCommit(commit: string): string | false {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT })
  return status !== 0 && `needs the git history, with commit ${commit}`
}

/**
 * The server, command line and client of an earlier commit, in a temporary directory. They use today's packages, so the group
 * `checks` of test/support/dependencies has those that only a release imports.
 */
export class ReleasedBuild {
  private constructor(readonly directory: string) {}

  static async of(commit: string): Promise<ReleasedBuild> {
    const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-release-'))
    const archive = join(directory, 'sources.tar')
    const paths = ['src', 'raft', 'scripts', 'package.json', 'tsconfig.json', 'tsconfig.base.json']
    execFileSync('git', ['archive', '--output', archive, commit, ...paths], { cwd: ROOT })
    execFileSync('tar', ['-xf', archive], { cwd: directory })
    const files = await readdir(directory, { recursive: true })
    await symlink(join(ROOT, 'node_modules'), join(directory, 'node_modules'))
    const entryPoints = files.filter((path) => path.endsWith('.ts'))
    await build({ absWorkingDir: directory, entryPoints, outdir: 'dist', format: 'esm', target: 'es2022' })
    if (existsSync(join(directory, BUNDLER))) {
      const script = `import('${BUNDLER}').then(({ bundlePrograms }) => bundlePrograms('dist/programs'))`
      execFileSync(process.execPath, ['-e', script], { cwd: directory })
    }
    return new ReleasedBuild(directory)
  }

  /** The program `lockkeeper`. */
  get main(): string {
    return join(this.directory, 'dist/src/cli/main.js')
  }

  client(): Promise<typeof import('../../../src/client/index.js')> {
    return import(pathToFileURL(join(this.directory, 'dist/src/client/index.js')).href)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.directory, { recursive: true })
  }
}
