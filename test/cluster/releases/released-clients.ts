import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { JAVA_TOOLS } from '../../../scripts/cluster/client-tools.js'
import type { ClientLanguage, DriverOptions } from '../../clients/driver.js'
import { emptyFolder, JAVA_OPTIONS, shell } from '../../clients/tools.js'
import { ROOT } from '../../releases/recordings.js'
import type { ReleasedBuild } from '../../support/harness/released-build.js'

/** Builds the conformance drivers of a commit, each with its client library. */
export async function releasedDrivers(
  commit: string,
  released: ReleasedBuild,
): Promise<Record<ClientLanguage, DriverOptions>> {
  const folder = emptyFolder()
  const typescript = 'test/clients/typescript-driver.ts'
  const paths = ['clients', 'src/protocol', 'LICENSE', 'test/clients']
  execFileSync('git', ['archive', '--output', join(folder, 'sources.tar'), commit, ...paths], { cwd: ROOT })
  execFileSync('tar', ['-xf', 'sources.tar'], { cwd: folder })
  const java = join(folder, 'node_modules/.cache/java')
  mkdirSync(java, { recursive: true })
  symlinkSync(join(JAVA_TOOLS, 'repository'), join(java, 'repository'))
  await shell('go -C conformance build -o driver . && java/build', {}, join(folder, 'clients'))
  const client = join(released.directory, 'dist/src/client')
  const outfile = join(released.directory, 'driver.js')
  await build({
    entryPoints: [join(folder, typescript)],
    outfile,
    format: 'esm',
    target: 'es2022',
    bundle: true,
    packages: 'external',
    external: [`${client}/*`],
    alias: { lockkeeper: join(client, 'index.js'), 'lockkeeper/guards': join(client, 'guards/index.js') },
  })
  return {
    TypeScript: { command: [process.execPath, outfile] },
    Python: {
      command: ['python', join(folder, 'clients/conformance/driver.py')],
      env: { PYTHONPATH: join(folder, 'clients/python/src') },
    },
    Go: { command: [join(folder, 'clients/conformance/driver')] },
    Java: { command: ['java', ...JAVA_OPTIONS.slice(0, -1), join(java, 'lib/*'), 'conformance.Driver'] },
  }
}
