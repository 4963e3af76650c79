import { readFile } from 'node:fs/promises'
import { posix, relative, resolve, sep } from 'node:path'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import { lazyBuiltins } from './lazy-builtins.js'
import { own } from './manifest.js'

/** With `node --conditions lockkeeper-modules`, the programs run from their compiled modules instead of the bundles. */
const MODULES = 'lockkeeper-modules'
/** These are bundled to start faster. They are dependencies too, at the same versions, so that `npm audit` sees them. */
export const BUNDLED_DEPENDENCIES = ['commander', 'level', 'pino']
/** The other dependencies load an add-on or a `.proto` file from their own folder. */
const NOT_BUNDLED = Object.keys(own.dependencies).filter((name) => !BUNDLED_DEPENDENCIES.includes(name))

/** These note the state in which the process was started, so no other bundle may have a copy that runs later. */
const LOADED_FIRST = ['#descriptors', '#signals']
/**
 * A job waits for these programs to start. Each is bundled alone, because the code that programs share is split into
 * dozens of files, which take longer to load than one.
 */
const STANDALONE = [...LOADED_FIRST, '#cli', '#lock', '#once', '#supervisor']
/** Node.js starts faster without its loader of ES modules. */
const COMMON_JS: BuildOptions = {
  format: 'cjs',
  splitting: false,
  banner: {},
  footer: {},
  outExtension: { '.js': '.cjs' },
}

/**
 * Bundles the command line with the node, and the gateway: the `imports` of package.json. Each `import()` stays a file
 * of its own, so a process loads only what it uses. Stack traces keep their names. Resolves with the paths of the files
 * that went in.
 */
export async function bundlePrograms(target: string): Promise<string[]> {
  const others = Object.keys(own.imports).filter((name) => !STANDALONE.includes(name))
  const inputs = await Promise.all([
    // A node calls the other built-in modules too often for a look-up at each use.
    bundleTogether(others, target, { plugins: [lazyBuiltins(/^node:https?$/)] }),
    ...STANDALONE.map((name) =>
      bundleTogether([name], target, {
        plugins: [lazyBuiltins(/^node:/)],
        chunkNames: `${name.slice('#'.length)}-[name]-[hash]`,
        minifyWhitespace: true,
        lineLimit: 200,
        ...(own.imports[name].default.endsWith('.cjs') ? COMMON_JS : {}),
      }),
    ),
  ])
  return inputs.flat()
}

async function bundleTogether(
  names: readonly string[],
  target: string,
  { plugins = [], ...options }: BuildOptions,
): Promise<string[]> {
  const { metafile } = await build({
    entryPoints: names.map((name) => ({ in: own.imports[name][MODULES], out: name.slice('#'.length) })),
    outdir: target,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    bundle: true,
    splitting: true,
    sourcemap: true,
    sourcesContent: false,
    legalComments: 'none',
    logLevel: 'error',
    external: [...NOT_BUNDLED, ...Object.keys(own.imports)],
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    // publint would take a small bundle for CommonJS.
    footer: { js: 'export {};' },
    plugins: [originalLocations(target), singleCopies, ...plugins],
    ...options,
    metafile: true,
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

const singleCopies: Plugin = {
  name: 'single-copies',
  setup({ onResolve }) {
    for (const name of LOADED_FIRST) {
      const { [MODULES]: module, default: bundle } = own.imports[name]
      onResolve({ filter: new RegExp(`/${posix.basename(module)}$`) }, ({ kind, path, resolveDir }) =>
        kind !== 'entry-point' && resolve(resolveDir, path) === resolve(module)
          ? { path: `./${posix.basename(bundle)}`, external: true }
          : undefined,
      )
    }
  },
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
