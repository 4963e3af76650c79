/** The packages for npm, pip and Helm, each checked by the usual tools of its ecosystem. */
import { appendFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { copySources, execute, type ReleasePlan, TOOLS } from './release.js'

export function packNpm({ out, version }: ReleasePlan): void {
  for (const [name, folder] of Object.entries({
    lockkeeper: '.',
    'lockkeeper-client': './dist/packages/client',
  })) {
    execute(['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', out, folder])
    const tarball = `${name}-${version}.tgz`
    execute([`${TOOLS}/node_modules/.bin/publint`, '--strict', tarball], out)
    execute([`${TOOLS}/node_modules/.bin/attw`, '--no-definitely-typed', '--format', 'ascii', tarball], out)
  }
}

/** The wheel is built from the sdist, which shows that the sdist is complete. */
export function packPython({ out, scratch, home }: ReleasePlan): void {
  const folder = join(scratch, 'python')
  copySources('clients/python', folder)
  if (home !== '') appendFileSync(join(folder, 'pyproject.toml'), `\n[project.urls]\nHomepage = "${home}"\n`)
  execute([`${TOOLS}/.venv/bin/python`, '-m', 'build', '--no-isolation', '--outdir', out, folder])
  execute([`${TOOLS}/.venv/bin/twine`, 'check', '--strict', 'lockkeeper_client-*'], out)
}

/** The chart gets another file name than Helm's, which is that of the npm package. */
export function packChart({ out, scratch, version }: ReleasePlan): void {
  const folder = join(scratch, 'chart/lockkeeper')
  copySources('cluster-configs/helm', folder)
  execute(['helm', 'lint', '--strict', '--kube-version=1.34.0', '--set', 'clusterId=a,tls.secret=a', folder])
  execute(['helm', 'package', '--destination', scratch, folder])
  renameSync(join(scratch, `lockkeeper-${version}.tgz`), join(out, `lockkeeper-chart-${version}.tgz`))
}
