import { readFileSync } from 'node:fs'

/** The package.json of this repository. */
export const own = JSON.parse(readFileSync('package.json', 'utf8'))

/** One for each of its `exports`: `./guards` has the name `guards`, and `.` the name `index`. */
export const entryPoints = Object.entries<{ default: { 'lockkeeper-modules': { types: string } } }>(
  own.exports,
).map(([path, targets]) => ({
  path,
  name: path === '.' ? 'index' : path.slice('./'.length),
  file: targets.default['lockkeeper-modules'].types.replace(/\.d\.ts$/, '.js'),
}))

/** The package.json of `lockkeeper-client`. */
export const clientManifest = {
  name: 'lockkeeper-client',
  version: own.version,
  description: 'The client of Lockkeeper, a Raft-replicated lock and coordination cluster.',
  homepage: own.homepage || undefined,
  repository: own.repository,
  bugs: own.bugs,
  license: own.license,
  engines: own.engines,
  type: 'module',
  // These two are for module resolution that does not know `exports`.
  main: './cjs/index.js',
  typesVersions: { '*': { 'cjs/*': ['cjs/*'], '*': ['cjs/*'] } },
  exports: Object.fromEntries(entryPoints.map(({ path, name }) => [path, conditionsOf(name)])),
  peerDependencies: own.peerDependencies,
  peerDependenciesMeta: own.peerDependenciesMeta,
}

/**
 * Bundlers and Node.js get the ES module for `require` too, so that a program has one copy of each class. CommonJS is
 * for loaders that can't do that, such as Jest.
 */
function conditionsOf(name: string): Record<string, string> {
  const esm = `./esm/${name}.js`
  return { module: esm, 'module-sync': esm, require: `./cjs/${name}.js`, default: esm }
}
