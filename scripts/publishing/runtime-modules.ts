import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Lists the folders that `npm ci --omit=dev` would install on this platform. */
export function runtimeModules(): string[] {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'))
  return Object.entries<Record<string, unknown>>(packages)
    .filter(
      ([path, { dev, devOptional, link }]) =>
        path.startsWith('node_modules/') && !dev && !devOptional && !link,
    )
    .map(([path]) => path)
    .filter((path) => existsSync(path))
}

export function copyRuntimeModules(directory: string): void {
  for (const path of runtimeModules()) cpSync(path, join(directory, path), { recursive: true })
}
