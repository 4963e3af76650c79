// runner: full-only
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, describe, it } from 'node:test'
import type { Browser } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'

const PATH = '/tools/locks/'

describe('the web page behind a reverse proxy', { skip: NO_BROWSER, timeout: 120_000 }, () => {
  let cluster: LocalCluster
  let browser: Browser
  const strays: string[] = []
  const proxy = createServer((incoming, response) => {
    const { url = '', method, headers } = incoming
    if (!url.startsWith(PATH)) {
      strays.push(url)
      return void response.writeHead(404).end()
    }
    const target = `http://${cluster.adminAddresses[0]}/${url.slice(PATH.length)}`
    const outgoing = request(target, { method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    )
    incoming.pipe(outgoing.on('error', () => response.destroy()))
  })
  before(async () => {
    ;[cluster, browser] = await Promise.all([
      LocalCluster.start(),
      startBrowser(),
      once(proxy.listen(0, '127.0.0.1'), 'listening'),
    ])
    await cluster.settled()
  })
  after(async () => {
    await Promise.all([browser?.close(), cluster?.stop()])
    proxy.close().closeAllConnections()
  })

  async function open(host: string) {
    const page = await browser.newPage()
    page.setDefaultTimeout(15_000)
    await page.goto(`http://${host}:${(proxy.address() as AddressInfo).port}${PATH}?from=menu#/`)
    return page
  }

  it('works below a path, and asks for nothing outside of it', async () => {
    await using keeper = await connect(cluster.addresses, { label: 'anna' })
    await using _lock = await keeper.lock('orders/42')
    const page = await open('127.0.0.1')
    await page.getByText('3 of 3 nodes are up').waitFor()
    await page.getByRole('link', { name: 'orders/42' }).click()
    await page.getByRole('region', { name: 'Timeline' }).getByRole('link', { name: 'anna' }).waitFor()
    assert.deepEqual(strays, [])
  })

  it('shows why a node refuses its host name', async () => {
    // The browser resolves this name to loopback by itself.
    const page = await open('locks.localhost')
    await page.getByRole('alert').getByText('use an IP address, localhost, or a name from').waitFor()
  })
})
