import { spawnSync } from 'node:child_process'

/** For the option `skip` of a test: names the programs that are not installed, or is false. "scripts/test TIER --install" installs them. */
export function needs(...programs: readonly string[]): string | false {
  const missing = programs.filter((name) => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0)
  return missing.length > 0 && `needs ${missing.join(' and ')}`
}

/** In the same way, for a test that makes namespaces. */
export function needsNamespaces(): string | false {
  const { status } = spawnSync('unshare', ['--pid', '--fork', '--mount-proc', '--net', 'true'])
  return status !== 0 && 'needs root on Linux, with the permission to make namespaces'
}

/** In the same way, for a test that uses `what`, which only Linux has. */
export function needsLinux(what: string): string | false {
  return process.platform !== 'linux' && `needs Linux for ${what}`
}
