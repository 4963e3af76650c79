// runner: full-only
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { type ClientDriver, connectAll, LANGUAGES, STEP_MS_MAX } from '../driver.js'
import { NO_TOOLS, pathWithCommand, shell } from '../tools.js'

const LIMITED = { maxHoldMs: 3_000, lockDelayMs: 1_000 }
const TTL_MS = 20_000
const MARGIN_MS = TTL_MS / 20

/** Holds a plain lock and a reentrant one, and reports progress until the signal. `stalled` resolves with the time of the last report. */
async function work(client: ClientDriver, name: string, signal: AbortSignal) {
  const nested = { name: `${name}/nested`, owner: 'a', reentrant: true, ...LIMITED }
  const tokens: number[] = []
  for (const claim of [{ name, ...LIMITED }, nested, nested]) tokens.push(await client.call('lock', claim))
  const progress = () => Promise.all(tokens.map((token) => client.call('progress', { token })))
  return { names: [name, nested.name], stalled: repeatUntil(signal, progress) }
}

/** Resolves with the time at which the last step began. */
async function repeatUntil(signal: AbortSignal, step: () => unknown): Promise<number> {
  for (; ; await sleep(100)) {
    const atMs = performance.now()
    await step()
    if (signal.aborted) return atMs
  }
}

describe('if the cluster refuses the cooldown after a maximum hold', { skip: NO_TOOLS }, () => {
  it('every client frees the name after that time, and not earlier', async () => {
    await using cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
    const { addresses, tls, directory } = cluster
    const env = { PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: addresses, LOCKKEEPER_TLS: tls }
    await shell(
      `lockkeeper certs client worker --role work
      lockkeeper role set work --allow acquire
      lockkeeper auth enable`,
      env,
      directory,
    )
    await using next = await connect(addresses, { tls, ttlMs: STEP_MS_MAX, connectTimeoutMs: STEP_MS_MAX })
    const worker = join(directory, 'certs/clients/worker')
    await using clients = await connectAll(addresses, {
      ttlMs: TTL_MS,
      env: { LOCKKEEPER_TLS: worker },
    })
    const kept = await Promise.all(
      clients.map((client) => client.call('lock', { name: 'kept', shared: true })),
    )
    const denied = new AbortController()
    const holders = await Promise.all(clients.map((client, k) => work(client, LANGUAGES[k]!, denied.signal)))
    await shell('lockkeeper role set work --allow acquire:kept', env).finally(() => denied.abort())

    const takeOver = async (name: string, stalled: Promise<number>): Promise<void> => {
      await next.lock(name, { waitMs: STEP_MS_MAX })
      const afterMs = performance.now() - (await stalled) - LIMITED.maxHoldMs
      assert.ok(afterMs >= LIMITED.lockDelayMs + MARGIN_MS, `${name} was free ${afterMs} ms after its limit`)
    }
    await Promise.all(holders.flatMap(({ names, stalled }) => names.map((name) => takeOver(name, stalled))))
    for (const [k, client] of clients.entries())
      assert.equal(await client.call('release', { token: kept[k]! }), 'released')
  })
})
