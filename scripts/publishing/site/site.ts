/** Builds the manual with VitePress, and the API references with TypeDoc and pdoc. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { entryPoints } from '../../build/package/manifest.js'
import { execute, type ReleasePlan, sourcesIn, TOOLS } from '../release.js'
import { brokenLinks } from './links.js'
import { isPage, pageForSite, sidebarOf, sitePath } from './pages.js'

/** VitePress needs its pages below the folder that has its packages. */
const STAGE = join(TOOLS, 'dist')

export function buildSite({ version, home }: Pick<ReleasePlan, 'version' | 'home'>, target: string): void {
  rmSync(STAGE, { recursive: true, force: true })
  assertNoDeadLinks()
  const sources = home && `${home.replace(/\.git$/, '')}/blob/v${version}`
  for (const path of sourcesIn('.').filter(isPage))
    write(sitePath(path), pageForSite(path, readFileSync(path, 'utf8'), sources))
  write('site.json', JSON.stringify({ version, sidebar: sidebarOf(readFileSync('docs/README.md', 'utf8')) }))
  cpSync('docs/images', join(STAGE, 'docs/images'), { recursive: true })
  cpSync(join(TOOLS, 'node_modules/mermaid/dist/mermaid.min.js'), join(STAGE, 'public/mermaid.js'))
  writeTypeScriptReference(join(STAGE, 'public/api/typescript'))
  writePythonReference(join(STAGE, 'public/api/python'))
  execute([`${TOOLS}/node_modules/.bin/vitepress`, 'build', '--outDir', target], TOOLS)
}

function assertNoDeadLinks(): void {
  const dead = brokenLinks(
    sourcesIn('.').map((path) => ({ path, text: isPage(path) ? readFileSync(path, 'utf8') : '' })),
  )
  if (dead.length > 0) throw new Error(dead.join('\n'))
}

/** It is made from the declarations in the package, so it shows what users can import. */
function writeTypeScriptReference(folder: string): void {
  const files = entryPoints.map(({ name, path }) => {
    const [file, module] = [`typedoc/${name}.ts`, resolve(`dist/packages/client/esm/${name}.js`)]
    write(file, `/** @module lockkeeper${path.slice(1)} */\nexport * from ${JSON.stringify(module)}`)
    return resolve(STAGE, file)
  })
  const compilerOptions = {
    module: 'NodeNext',
    target: 'ESNext',
    strict: true,
    skipLibCheck: true,
    types: ['node'],
  }
  write('typedoc/tsconfig.json', JSON.stringify({ files, compilerOptions }))
  const options = [
    '--name',
    'Lockkeeper for TypeScript',
    '--readme',
    resolve('scripts/publishing/site/typescript-reference.md'),
    '--disableSources',
    '--excludeExternals',
  ]
  execute(
    [`${TOOLS}/node_modules/.bin/typedoc`, ...options, '--out', folder, ...files],
    join(STAGE, 'typedoc'),
  )
}

function writePythonReference(folder: string): void {
  const modules = sourcesIn('clients/python/src').flatMap(
    (path) => /^([a-z]\w*(?:\/[a-z]\w*)*)(?:\/__init__)?\.py$/.exec(path)?.[1]?.replaceAll('/', '.') ?? [],
  )
  const env = { PYTHONPATH: resolve('clients/python/src'), PYTHONDONTWRITEBYTECODE: '1' }
  execute(
    [
      `${TOOLS}/.venv/bin/pdoc`,
      '--no-show-source',
      '--template-directory',
      'scripts/publishing/site/pdoc',
      '--output-directory',
      folder,
      ...modules,
    ],
    '.',
    env,
  )
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(STAGE, path)), { recursive: true })
  writeFileSync(join(STAGE, path), text)
}
