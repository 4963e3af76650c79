/**
 * In the checkout, the Go module is called `lockkeeper`, which programs with a `replace` depend on. Go fetches a module only under
 * the path that it declares. So a release has a commit of its own with the public path, and the tags that Go looks for.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { copySources, execute, packFolder, type ReleasePlan, sourcesIn } from './release.js'

const FOLDER = 'clients/go'
const OWN_IMPORT =
  /(?<=^(?:import |\t)(?:\w+ )?")lockkeeper(?=[\w/]*"$)|(?<=^module |^replace )lockkeeper\b/gm
const OWN_REQUIREMENT = /(?<=^\t)lockkeeper v0\.0\.0$/m

export function packGoModule(plan: ReleasePlan): void {
  const name = `lockkeeper-go-${plan.version}`
  copySources(FOLDER, join(plan.scratch, name))
  execute(['go', 'vet', './...'], join(plan.scratch, name))
  packFolder(plan, name)
  if (plan.home !== '') bundlePublicModule(plan, join(plan.out, `${name}.bundle`))
}

function bundlePublicModule({ scratch, home, version }: ReleasePlan, bundle: string): void {
  const repository = join(scratch, 'go-repository')
  const folder = join(repository, FOLDER)
  const publicPath = `${home.replace('https://', '')}/${FOLDER}`
  copySources(FOLDER, folder)
  for (const path of sourcesIn(FOLDER).filter((path) => /\.(go|mod)$/.test(path)))
    writeFileSync(
      join(folder, path),
      readFileSync(join(folder, path), 'utf8')
        .replace(OWN_IMPORT, publicPath)
        .replace(OWN_REQUIREMENT, `${publicPath} v${version}`),
    )
  const modules = sourcesIn(FOLDER).flatMap((path) =>
    path.endsWith('go.mod') ? join(FOLDER, path, '..') : [],
  )
  for (const module of modules)
    for (const tool of ['fmt', 'vet']) execute(['go', tool, './...'], join(repository, module))

  const [commit, name, email, date] = execute(['git', 'log', '-1', '--format=%H%n%cn%n%ce%n%cI']).split('\n')
  const git = (...args: string[]): string =>
    execute(['git', '-c', `user.name=${name}`, '-c', `user.email=${email}`, ...args], repository, {
      GIT_AUTHOR_DATE: date,
      GIT_COMMITTER_DATE: date,
    })
  const tags = modules.map((module) => `${module}/v${version}`)
  git('init')
  git('add', '.')
  git('commit', '--no-gpg-sign', '-m', `Publish the Go client of ${commit}`)
  for (const tag of tags) git('tag', '--no-sign', tag)
  git('bundle', 'create', bundle, ...tags)
}
