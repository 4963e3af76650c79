import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { declares, testFiles } from './tiers.js'

/** These reach code that the imports of a test do not show: other processes, our own package, and files in `dist`. */
const USES_BUILD = /'node:child_process'|'lockkeeper[\w/]*'$|['"`/]dist\b/m
const THREAD_SCRIPT = /(?<=new URL\()'\.\/[\w-]+\.js'(?=, import\.meta\.url)/g

/** Returns the test files that a path names, as `testFiles` lists them. */
export function filesAt(path: string): string[] {
  return testFiles().filter((file) => `${resolve(`test/${file}.test.ts`)}/`.startsWith(`${resolve(path)}/`))
}

/** Returns the sources that these test files load, or undefined if they may also need the bundles, the packages or the page. */
export async function sourcesSufficientFor(files: readonly string[]): Promise<string[] | undefined> {
  if (files.some((file) => declares(file, 'full-build'))) return undefined
  const { metafile } = await build({
    stdin: { contents: files.map((file) => `import './test/${file}.test.ts'`).join('\n'), resolveDir: '.' },
    bundle: true,
    packages: 'external',
    external: ['#*'],
    platform: 'node',
    format: 'esm',
    write: false,
    metafile: true,
    logLevel: 'error',
    plugins: [threadScripts],
  })
  const sources = Object.keys(metafile.inputs).filter((path) => path.endsWith('.ts'))
  return sources.some((path) => USES_BUILD.test(readFileSync(path, 'utf8'))) ? undefined : sources
}

/** Counts the script of a thread as an import of the module that names it. */
const threadScripts: Plugin = {
  name: 'thread-scripts',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8')
      const imports = (source.match(THREAD_SCRIPT) ?? []).map((script) => `\nimport ${script}`)
      return { contents: source + imports.join(''), loader: 'ts' }
    }),
}
