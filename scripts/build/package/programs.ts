import { readFile } from 'node:fs/promises'
import { posix, relative, sep } from 'node:path'
import { build, type Metafile, type Plugin } from 'esbuild'
import { own } from './manifest.js'

/** With `node --conditions lockkeeper-modules`, the programs run from their compiled modules instead of the bundles. */
const MODULES = 'lockkeeper-modules'
/** These are bundled to start faster. They are dependencies too, at the same versions, so that `npm audit` sees them. */
export const BUNDLED_DEPENDENCIES = ['commander', 'level', 'pino']
/** The other dependencies load an add-on or a `.proto` file from their own folder. */
const NOT_BUNDLED = Object.keys(own.dependencies).filter((name) => !BUNDLED_DEPENDENCIES.includes(name))

/**
 * Bundles the command line with the node, and the gateway: the `imports` of package.json. Each `import()` stays a file
 * of its own, so a process loads only what it uses. Nothing is minified, so stack traces keep their names. Resolves
 * with the paths of the files that went in.
 */
export async function bundlePrograms(target: string): Promise<string[]> {
  const programs = Object.entries<Record<string, string>>(own.imports)
  const { metafile } = await build({
    entryPoints: programs.map(([name, files]) => ({ in: files[MODULES]!, out: name.slice('#'.length) })),
    outdir: target,
    platform: 'node',
    target: 'node20.19',
    format: 'esm',
    bundle: true,
    splitting: true,
    sourcemap: true,
    sourcesContent: false,
    metafile: true,
    legalComments: 'none',
    logLevel: 'error',
    external: NOT_BUNDLED,
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    plugins: [originalLocations(target)],
  })
  assertNamedExportsSurvive(metafile)
  return Object.keys(metafile.inputs)
}

/** In a bundle, `import()` of a CommonJS library gives only `default`. Node.js also finds its named exports, so tests would pass. */
function assertNamedExportsSurvive({ inputs }: Metafile): void {
  for (const [file, { imports }] of Object.entries(inputs))
    for (const { kind, path } of imports)
      if (file.startsWith('dist/') && kind === 'dynamic-import' && inputs[path]?.format === 'cjs')
        throw new Error(`${file} loads ${path} with import(); load a module of ours that imports it instead`)
}

/** Our modules find other files relative to themselves, so `import.meta.url` stays that of the compiled module. */
function originalLocations(target: string): Plugin {
  return {
    name: 'original-locations',
    setup: ({ onLoad }) =>
      onLoad({ filter: /dist.src..*\.js$/ }, async ({ path }) => {
        const location = JSON.stringify(relative(target, path).replaceAll(sep, posix.sep))
        const source = await readFile(path, 'utf8')
        return {
          contents: source.replaceAll('import.meta.url', `new URL(${location}, import.meta.url).href`),
        }
      }),
  }
}
