import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { execute } from '../../scripts/publishing/release.js'
import { copyRuntimeModules } from '../../scripts/publishing/runtime-modules.js'
import { emptyFolder } from '../clients/tools.js'

/** Unpacks the file of `npm pack` into a new project, next to its dependencies. `main` is the program `lockkeeper`. */
export function installPackage(): { project: string; main: string } {
  const project = emptyFolder()
  execute(['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', project])
  execute(['sh', '-c', 'tar -xzf *.tgz'], project)
  copyRuntimeModules(project)
  renameSync(join(project, 'package'), join(project, 'node_modules/lockkeeper'))
  return { project, main: join(project, 'node_modules/lockkeeper/dist/src/cli/main.js') }
}
