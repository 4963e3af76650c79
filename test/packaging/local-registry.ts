import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'

/** An npm registry on loopback that serves the packages that this checkout has installed. */
export class LocalRegistry implements Disposable {
  readonly #directories = Object.keys(JSON.parse(readFileSync('package-lock.json', 'utf8')).packages).filter(
    (path) => path.startsWith('node_modules/') && existsSync(`${path}/package.json`),
  )
  readonly #server: Server = createServer(async ({ url = '' }, response) => {
    const body = await this.#bodyOf(decodeURIComponent(url.slice(1)))
    response.writeHead(body === undefined ? 404 : 200, { 'cache-control': 'max-age=3600' }).end(body)
  })

  static async start(): Promise<LocalRegistry> {
    const registry = new LocalRegistry()
    await once(registry.#server.listen(0, '127.0.0.1'), 'listening')
    return registry
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`
  }

  /** With these variables, npm uses only this registry, and nothing that a calling npm has set. */
  environment(cache: string): NodeJS.ProcessEnv {
    const inherited = Object.keys(process.env).filter((name) => /^npm_|^NODE_TEST_CONTEXT$/i.test(name))
    return {
      ...Object.fromEntries(inherited.map((name) => [name, undefined])),
      npm_config_registry: this.url,
      npm_config_noproxy: '127.0.0.1',
      npm_config_cache: cache,
      npm_config_audit: 'false',
      npm_config_update_notifier: 'false',
    }
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections()
  }

  async #bodyOf(path: string): Promise<string | Buffer | undefined> {
    const [name, file] = path.split('/-/')
    const found = this.#directories
      .filter((directory) => directory.endsWith(`node_modules/${name}`))
      .map((directory) => {
        const manifest = JSON.parse(readFileSync(`${directory}/package.json`, 'utf8'))
        const tarball = `${this.url}${name}/-/${name!.split('/').at(-1)}-${manifest.version}.tgz`
        return { directory, manifest: { ...manifest, dist: { tarball } } }
      })
    if (found.length === 0) return undefined
    if (file !== undefined) {
      const wanted = found.find(({ manifest }) => manifest.dist.tarball === this.url + path)
      return wanted && (await tarOf(wanted.directory))
    }
    const versions = Object.fromEntries(found.map(({ manifest }) => [manifest.version, manifest]))
    return JSON.stringify({ name, versions, 'dist-tags': {} })
  }
}

/** npm strips the first folder of each path, and needs no compression. */
async function tarOf(directory: string): Promise<Buffer> {
  const args = ['-c', '--hard-dereference', '--exclude=./node_modules', '--transform=s/^\\./package/', '.']
  const options = { cwd: directory, encoding: 'buffer', maxBuffer: 2 ** 28 } as const
  return (await promisify(execFile)('tar', args, options)).stdout
}
