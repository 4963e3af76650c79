import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../scripts/pictures/browser.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect, LockLostError } from '../../src/client/index.js'
import { runCli } from './cli.js'

const SOON_MS = 15_000

describe('the web page', { skip: NO_BROWSER, timeout: 90_000 }, () => {
  let cluster: LocalCluster
  let browser: Browser
  let page: Page
  before(async () => {
    ;[cluster, browser] = await Promise.all([LocalCluster.start(), startBrowser()])
    page = await browser.newPage()
    page.setDefaultTimeout(SOON_MS)
    page.on('pageerror', (error) => assert.fail(error))
    const leader = await cluster.leader()
    await page.goto(`http://${cluster.adminAddresses[leader.id - 1]}/`)
  })
  after(() => Promise.all([browser?.close(), cluster?.stop()]))

  it('finds a lock by the beginning of its name, and shows how it passes to the next client', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await using ben = await connect(cluster.addresses, { label: 'ben' })
    const [held] = await Promise.all([anna.lock('orders/42'), anna.lock('payouts/7')])
    const waiting = ben.lock('orders/42')
    await page.getByRole('link', { name: 'payouts/7' }).waitFor()
    await page.getByLabel('Names that begin with').fill('orders/')
    await page.getByRole('link', { name: 'payouts/7' }).waitFor({ state: 'detached' })
    await page.getByRole('link', { name: 'orders/42' }).click()
    await page.getByText('1 request for "orders/42" waits').waitFor()
    await held.release()
    await using taken = await waiting
    const grants = page.getByRole('table', { name: 'Grants' })
    await grants.getByRole('cell', { name: 'ben' }).waitFor()
    const tokens = await grants.getByRole('cell', { name: /^\d+$/ }).allTextContents()
    assert.deepEqual(tokens, [String(taken.token), String(held.token)])
  })

  it('shows how many locks are acquired per second, and how long that takes', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await page.goto(`${new URL(page.url()).origin}/#/`)
    const isOver = page.getByText(/^Locks [1-9][\d,.]*\/s$/).waitFor()
    let isSeen = false
    void isOver.finally(() => {
      isSeen = true
    })
    while (!isSeen) await (await anna.lock('busy')).release()
    await isOver
    await page.getByText(/^Lock wait \(p99\) [\d.]+ ms$/).waitFor()
  })

  it('shows why a lock is not free: its holder waits for another one', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await using ben = await connect(cluster.addresses, { label: 'ben' })
    await using _a = await anna.lock('a')
    await using b = await ben.lock('b')
    const waiting = anna.lock('b')
    await page.goto(`${new URL(page.url()).origin}/#/session/${anna.session.id}`)
    await page.getByText('b is held by ben').waitFor()
    await b.release()
    await (await waiting).release()
  })

  it('forces the release of a lock, with a note for its holder', async () => {
    await using keeper = await connect(cluster.addresses)
    const held = await keeper.lock('stuck')
    await page.goto(`${new URL(page.url()).origin}/#/name/stuck`)
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByLabel('Who does this, and why?').fill('carla: the job hangs')
    await page.getByRole('button', { name: 'Force release', exact: true }).click()
    await page.getByRole('table', { name: 'Interventions' }).getByText('carla: the job hangs').waitFor()
    assert.equal(held.state, 'lost')
    assert.ok(held.signal.reason instanceof LockLostError)
  })

  it('goes on when the node dies from which it came, and shows the new leader', async () => {
    const leader = await cluster.leader()
    await page.goto(`${new URL(page.url()).origin}/#/`)
    await page.getByText(`node ${leader.id} is the leader`).waitFor()
    await leader.kill()
    const next = await cluster.leader()
    await page.getByText(`node ${next.id} is the leader`).waitFor()
    await page
      .getByRole('row', { name: `${leader.id} ${cluster.clientAddress(leader.id)} unreachable` })
      .waitFor()
  })
})

it('with TLS, the web page asks for a token, and then shows all nodes', {
  skip: NO_BROWSER,
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true })
  await using browser = await startBrowser()
  const page = await browser.newPage({ ignoreHTTPSErrors: true })
  await page.goto(`https://${cluster.adminAddresses[0]}/`)
  await page.getByLabel('Token').fill('wrong')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('this token is unknown').waitFor()
  const connection = ['--connect', cluster.addresses, '--tls', cluster.tls]
  await runCli([...connection, 'user', 'set', 'anna', '--role', 'admin'])
  const { stdout } = await runCli([...connection, 'token', 'create', 'anna'])
  await page.getByLabel('Token').fill(stdout.trim())
  await page.getByRole('button', { name: 'Sign in' }).click()
  for (const address of cluster.clientAddresses)
    await page
      .getByRole('row', { name: address })
      .getByText(/leader|follower/)
      .waitFor()
})
