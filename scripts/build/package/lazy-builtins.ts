import type { Plugin } from 'esbuild'

const NAMESPACE = 'lazy-builtin'
/** This module lacks exports if it is first loaded by `toLegacyObject` of a certificate. */
const EAGER = 'node:tls'

/**
 * Loads the matching modules of Node.js at the first use of an export. An ES import loads a module at once, and also
 * evaluates its lazy exports: those of `node:http` load a whole HTTP client.
 */
export function lazyBuiltins(filter: RegExp): Plugin {
  return {
    name: NAMESPACE,
    setup({ onResolve, onLoad }) {
      onResolve({ filter }, ({ kind, path }) =>
        kind === 'import-statement' && path !== EAGER
          ? { path, namespace: NAMESPACE, sideEffects: false }
          : undefined,
      )
      // esbuild reads an import from a CommonJS module at each use, from an object with the prototype of its exports.
      onLoad({ filter, namespace: NAMESPACE }, ({ path }) => ({
        contents: `let loaded
          const get = (_, name) => (loaded ??= process.getBuiltinModule('${path}'))[name]
          module.exports = Object.create(new Proxy({}, { get }))`,
      }))
    },
  }
}
