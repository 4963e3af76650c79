import { isBuiltin } from 'node:module'
import { resolve } from 'node:path'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { entryPoints, own } from './manifest.js'

const OPTIONS = {
  platform: 'node',
  target: 'node26',
  minifySyntax: true,
  legalComments: 'none',
  logLevel: 'error',
} satisfies BuildOptions

/**
 * Writes the entry points, with their libraries inside, to `esm/` and `cjs/` in `target`. They share what they have in
 * common, so `instanceof` works across them. Resolves with the paths of the files that went in.
 */
export async function bundle(target: string): Promise<string[]> {
  const { metafile } = await build({
    ...OPTIONS,
    entryPoints: entryPoints.map(({ name, file }) => ({ in: file, out: name })),
    outdir: `${target}/esm`,
    format: 'esm',
    bundle: true,
    splitting: true,
    metafile: true,
    plugins: [
      externalPeers,
      importedBuiltins,
      constants(/background-renewer-script\.js$/, { RENEWER_SCRIPT: await renewerSource() }),
      constants(/src.platform.version\.js$/, { version: own.version }),
    ],
  })
  // esbuild splits only ES modules, so these are converted one by one.
  await build({
    ...OPTIONS,
    entryPoints: Object.keys(metafile.outputs),
    outdir: `${target}/cjs`,
    format: 'cjs',
    supported: { 'dynamic-import': false },
    logOverride: { 'empty-import-meta': 'error' },
  })
  return Object.keys(metafile.inputs)
}

async function renewerSource(): Promise<string> {
  const { outputFiles } = await build({
    ...OPTIONS,
    entryPoints: ['dist/src/client/lifecycle/thread-main.js'],
    format: 'cjs',
    bundle: true,
    minify: true,
    write: false,
  })
  return outputFiles[0]!.text
}

/** Replaces a module that looks for a file next to itself: in the bundle of an application, there is none. */
function constants(filter: RegExp, exports: Record<string, string>): Plugin {
  return {
    name: 'constants',
    setup: ({ onLoad }) => onLoad({ filter }, () => ({ contents: JSON.stringify(exports), loader: 'json' })),
  }
}

/** Peer dependencies are optional, so a library inside that needs one of them gets its own copy. */
const externalPeers: Plugin = {
  name: 'external-peers',
  setup: ({ onResolve }) =>
    onResolve({ filter: /^[^.]/ }, ({ path, importer }) => {
      const isPeer = Object.keys(own.peerDependencies).some((name) => `${path}/`.startsWith(`${name}/`))
      return isPeer && importer.startsWith(resolve('dist')) ? { external: true } : undefined
    }),
}

/** Turns `require('fs')` in libraries into an import. ES modules have no `require`, and bundlers can't follow `createRequire`. */
const importedBuiltins: Plugin = {
  name: 'imported-builtins',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^[^.]/ }, ({ path, kind }) =>
      kind === 'require-call' && isBuiltin(path)
        ? { path: path.replace(/^node:/, ''), namespace: 'builtin' }
        : undefined,
    )
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `import builtin from 'node:${path}'; module.exports = builtin`,
    }))
  },
}
