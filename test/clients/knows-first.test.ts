import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { before, describe, it } from 'node:test'
import { CLIENTS } from '../../scripts/cluster/client-tools.js'
import { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { eventually } from '../support/harness/eventually.js'
import {
  buildGoDriver,
  ClientDriver,
  type ClientLanguage,
  type DriverOptions,
  LANGUAGES,
  STEP_MS_MAX,
} from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { emptyFolder, NO_TOOLS } from './tools.js'

function plant(source: string, copy: string, right: string, wrong: string): void {
  const text = readFileSync(source, 'utf8')
  assert.ok(text.includes(right), `${source} has changed; plant the bug in another way`)
  writeFileSync(copy, text.replace(right, wrong))
}

/** Copies of the libraries that count the TTL from the arrival of a reply. */
async function wrongClients(): Promise<Record<string, DriverOptions>> {
  const folder = emptyFolder()
  cpSync(join(CLIENTS, 'python/src'), folder, { recursive: true })
  const python = join(folder, 'lockkeeper/_lease.py')
  plant(python, python, 'max(self._sent_at, sent_at)', 'now()')
  const [go, copy, overlay] = [
    join(CLIENTS, 'go/lease.go'),
    join(folder, 'lease.go'),
    join(folder, 'overlay.json'),
  ]
  plant(go, copy, 'max(l.sentAt, sentAt)', 'now()')
  writeFileSync(overlay, JSON.stringify({ Replace: { [go]: copy } }))
  return { Python: { env: { PYTHONPATH: folder } }, Go: { command: await buildGoDriver(overlay) } }
}

describe('a holder whose last renewal is answered late', { skip: NO_TOOLS, concurrency: true }, () => {
  const node = new ProxiedNode()
  let wrong: Record<string, DriverOptions>
  before(async () => {
    wrong = await wrongClients()
  })

  /** The delays put a correct client's signal 3 s before the next grant, and a wrong client's 4 s after it. */
  async function knowsFirst(
    language: ClientLanguage,
    name: string,
    options?: DriverOptions,
  ): Promise<boolean> {
    await using proxy = await TcpProxy.listen(node.address)
    await using client = await ClientDriver.connect(language, proxy.address, { ...options, ttlMs: 16_000 })
    await client.call('lock', { name })
    // A hello on a new connection would renew the session, too.
    proxy.target = node.nowhere.address
    Object.assign(proxy.delayMs, { forward: 2_200, back: 4_800 })
    let leastMs = Number.POSITIVE_INFINITY
    await eventually('a renewal arrives', STEP_MS_MAX, async () => {
      const { ttlLeftMs = Number.POSITIVE_INFINITY } = (await node.other.get(name)).holders[0] ?? {}
      leastMs = Math.min(leastMs, ttlLeftMs)
      return ttlLeftMs > leastMs + 2_000 || undefined
    })
    proxy.cut('forward')
    await node.other.lock(name, { waitMs: STEP_MS_MAX })
    return client.events.some((event) => event.startsWith('lost'))
  }

  for (const language of LANGUAGES)
    it(`is notified before the next grant in ${language}`, async () =>
      assert.ok(await knowsFirst(language, language)))

  for (const language of ['Python', 'Go'] as const)
    it(`is notified too late if the ${language} client counts its TTL from the reply`, async () =>
      assert.equal(await knowsFirst(language, `wrong ${language}`, wrong[language]), false))
})

describe('a holder that is frozen for longer than its TTL', { skip: NO_TOOLS, concurrency: true }, () => {
  const node = new ProxiedNode()

  for (const language of LANGUAGES)
    it(`blames the pause, and not the nodes, in ${language}`, async () => {
      await using client = await ClientDriver.connect(language, node.address, { ttlMs: 4_000 })
      await client.call('lock', { name: language })
      client.signal('SIGSTOP')
      await node.other.lock(language, { waitMs: STEP_MS_MAX }).finally(() => client.signal('SIGCONT'))
      const lost = await eventually('it reports the loss', STEP_MS_MAX, () =>
        client.events.find((event) => event.startsWith('lost')),
      )
      assert.match(lost, /this process was paused.* [\d.]+ m?s/)
      assert.doesNotMatch(lost, /no node has replied|failed: none/)
    })
})
