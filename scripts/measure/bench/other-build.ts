import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

type ClusterModule = typeof import('../../../src/cli/local-cluster/local-cluster.js')
type ClientModule = typeof import('../../../src/client/index.js')

export const THIS_CHECKOUT = fileURLToPath(new URL('../../../..', import.meta.url))

export async function localClusterOf(checkout: string): Promise<ClusterModule['LocalCluster']> {
  // The second is its place in older checkouts.
  const files = ['src/cli/local-cluster/local-cluster.js', 'scripts/cluster/local-cluster.js']
  return (await importBuilt<ClusterModule>(checkout, files)).LocalCluster
}

export function clientOf(checkout: string): Promise<ClientModule> {
  return importBuilt(checkout, ['src/client/index.js'])
}

/** Imports the first of these files that the build has. */
function importBuilt<Module>(checkout: string, files: readonly string[]): Promise<Module> {
  const path = files.map((file) => resolve(checkout, 'dist', file)).find(existsSync)
  if (path === undefined) throw new Error(`${checkout} has none of ${files.join(', ')} in its build`)
  return import(pathToFileURL(path).href)
}
