import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper, LockLostError } from '../../../src/client/index.js'
import { DESCRIPTION } from '../../../src/client/primitives/once/description.js'
import { runCli } from '../../support/harness/cli.js'
import { failsAtItsSignal } from '../../support/harness/interrupted.js'
import { hardToRead, overflowing } from './page-checks.js'

const SOON_MS = 15_000

async function claimAllKinds(keeper: Keeper, prefix: string): Promise<void> {
  await Promise.all([
    ...[1, 2, 3].map(() => keeper.lock(`${prefix}readers`, { mode: 'shared' })),
    keeper.semaphore(`${prefix}pool`, { capacity: 5 }).acquire({ permits: 2 }),
    keeper.election(`${prefix}leader`).campaign('10.0.0.1:80'),
    keeper.group(`${prefix}workers`).join(),
    keeper.once(`${prefix}charge`, () => 'paid', { ttl: '1h' }),
    keeper.suspend(`${prefix}paused`, { note: 'maintenance' }),
  ])
}

describe('the web page', { skip: NO_BROWSER, timeout: 240_000 }, () => {
  let cluster: LocalCluster
  let browser: Browser
  let page: Page
  before(async () => {
    ;[cluster, browser] = await Promise.all([LocalCluster.start(), startBrowser()])
    page = await browser.newPage()
    page.setDefaultTimeout(SOON_MS)
    page.on('pageerror', (error) => assert.fail(error))
    page.on('console', (message) => assert.doesNotMatch(message.text(), /Content Security Policy/))
    const leader = await cluster.leader()
    await page.goto(`http://${cluster.adminAddresses[leader.id - 1]}/`)
  })
  after(() => Promise.all([browser?.close(), cluster?.stop()]))

  const open = (path: string) => page.goto(`${new URL(page.url()).origin}/#/${path}`)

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
    const lanes = page.getByRole('region', { name: 'Timeline' }).getByRole('listitem')
    await lanes.getByRole('img', { name: new RegExp(`token ${taken.token}$`) }).waitFor()
    assert.deepEqual(await lanes.getByRole('link').allTextContents(), ['anna', 'ben'])
    const bars = await lanes.getByRole('img').evaluateAll((all) => all.map((bar) => bar.ariaLabel))
    assert.deepEqual(
      bars.map((text) => text!.replace(/ [\d.]+m?s/, '')),
      [`held, token ${held.token}`, 'waited', `held, token ${taken.token}`],
    )
    await page.goBack()
    assert.equal(await page.getByLabel('Names that begin with').inputValue(), 'orders/')
  })

  it('shows how many locks are acquired per second, and how long that takes', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await open('')
    const isOver = page.getByText(/^Grants [1-9][\d,.]*\/s/).waitFor()
    let isSeen = false
    void isOver.finally(() => {
      isSeen = true
    })
    while (!isSeen) await (await anna.lock('busy')).release()
    await isOver
    await page.getByText(/^Lock wait \(p99\) [\d.]+ ms/).waitFor()
  })

  it('keeps the history of its charts when it shows another view, and when it is loaded again', async () => {
    const chart = page.getByRole('img', { name: /^Grants over the last/ })
    const seconds = async () => {
      const label = (await chart.getAttribute('aria-label'))!
      return 60 * Number(/(\d+)m /.exec(label)?.[1] ?? 0) + Number(/([\d.]+)s$/.exec(label)?.[1] ?? 0)
    }
    await page.getByRole('img', { name: /^Grants over the last ([3-9]\.|\d\d\.|\dm )/ }).waitFor()
    const before = await seconds()
    await page.getByRole('link', { name: 'Sessions' }).click()
    await page.getByRole('link', { name: 'Overview' }).click()
    assert.ok((await seconds()) >= before)
    await page.reload()
    assert.ok((await seconds()) >= before)
  })

  it('says the kind and the state of each name in words, and filters by them with the keyboard', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await claimAllKinds(anna, 'kinds/')
    await open('')
    await page.getByRole('heading', { name: 'Names in use' }).waitFor()
    await page.keyboard.press('/')
    await page.keyboard.type('kinds/')
    for (const name of [
      'kinds/readers Shared lock held anna +2 3 holders',
      'kinds/pool Semaphore, 2 of 5 held anna',
      'kinds/leader Election elected anna',
      'kinds/workers Group active anna',
      'kinds/charge Run once result stored Done, and stored for',
      'kinds/paused No claims suspended Suspended until it is resumed maintenance',
    ])
      await page.getByRole('row', { name }).waitFor()
    await page.getByRole('button', { name: 'Run once 1' }).press('Enter')
    await page.getByRole('link', { name: 'kinds/pool' }).waitFor({ state: 'detached' })
    await page.keyboard.press('Tab')
    await page.keyboard.press('Enter')
    await page.getByRole('region', { name: 'Stored result' }).getByText('"paid"').waitFor()
    assert.equal(await page.title(), 'kinds/charge · Lockkeeper')
  })

  it('has one row for a key, with its description and without most of its digest', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await using lost = await connect(cluster.addresses)
    const begin = (keeper: Keeper, digit: string, description: string) => {
      const options = { ttl: '1h', [DESCRIPTION]: description } as const
      return new Promise((begun) =>
        keeper.once(`keys/${digit.repeat(64)}`, failsAtItsSignal(begun), options).catch(String),
      )
    }
    await Promise.all([begin(anna, 'a', 'order 17'), begin(lost, 'b', '<b>order/18')])
    await lost.close()
    await open('')
    await page.getByLabel('Names that begin with').fill('keys/')
    await page.getByRole('row', { name: 'keys/aaaaaaaa… Run once: order 17 running anna' }).waitFor()
    await page.getByRole('row', { name: 'keys/bbbbbbbb… Run once: <b>order/18 unknown' }).waitFor()
    assert.equal(await page.getByRole('link', { name: 'keys/' }).count(), 2)
    await page.getByRole('link', { name: 'keys/bbbbbbbb…' }).click()
    await page.getByText(`The outcome of "keys/${'b'.repeat(64)}" (<b>order/18) is unknown`).waitFor()
    await page.getByText(`lockkeeper settle 'keys/${'b'.repeat(64)}' --done`).waitFor()
  })

  it('names no flag of the command line if no node answers, and recovers by itself', async () => {
    await open('')
    await page.route('**/*', (route) => route.abort('timedout'))
    const remedy = page.getByText('that this browser can reach their admin ports')
    await remedy.waitFor()
    assert.equal(await page.getByText('--connect').count(), 0)
    await page.unroute('**/*')
    await remedy.waitFor({ state: 'detached' })
  })

  it('fits every width, has readable colours, and escapes what clients wrote', async (t) => {
    t.after(() => page.setViewportSize({ width: 1400, height: 900 }))
    const odd = `\u202e<b>${'long'.repeat(40)}`
    await using anna = await connect(cluster.addresses, { label: `anna${odd}` })
    await using ben = await connect(cluster.addresses, { label: 'ben' })
    await claimAllKinds(anna, 'fits/')
    await Promise.all([anna.lock(odd, { label: odd, data: `${odd}\u0007` }), ben.lock('other')])
    for (const waiting of [ben.lock(odd), anna.lock('other')]) waiting.catch(() => undefined)
    await anna.suspend(odd, { note: odd })
    const views = [
      ['', 'fits/pool'],
      ['sessions', 'ben'],
      [`session/${anna.session.id}`, 'fits/pool'],
      [`name/${encodeURIComponent(odd)}`, 'wait for each other'],
    ]
    const check = async (where: string) => {
      for (const width of [320, 390, 768, 1_280]) {
        await page.setViewportSize({ width, height: 900 })
        assert.deepEqual(await overflowing(page), [], `${where} at ${width} px`)
      }
      for (const colorScheme of ['dark', 'light'] as const) {
        await page.emulateMedia({ colorScheme })
        assert.deepEqual(await hardToRead(page), [], `${where} in ${colorScheme}`)
      }
      const text = `${await page.title()} ${await page.textContent('main')}`
      assert.doesNotMatch(text, /[\p{Cc}\p{Cf}]/u, where)
      assert.ok(text.includes('\\u{202e}<b>long'), where)
    }
    for (const [path, text] of views) {
      await open(path!)
      await page.getByRole('heading', { level: 1 }).waitFor()
      await page.getByText(text!).first().waitFor()
      await check(`/${path}`)
    }
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByRole('dialog').waitFor()
    await check('the dialog')
    await page.keyboard.press('Escape')
  })

  it('opens a name that was typed into the address without encoding', async () => {
    await open('name/sale/100%')
    await page.getByRole('heading', { name: 'sale/100%' }).waitFor()
  })

  it('shows why a lock is not free: its holder waits for another one', async () => {
    await using anna = await connect(cluster.addresses, { label: 'anna' })
    await using ben = await connect(cluster.addresses, { label: 'ben' })
    await using _a = await anna.lock('a')
    await using b = await ben.lock('b')
    const waiting = anna.lock('b')
    await open(`session/${anna.session.id}`)
    const chain = page.getByRole('region', { name: 'Waits for' })
    await chain.getByText('The chain ends here.').waitFor()
    assert.deepEqual(await chain.getByRole('link').allTextContents(), ['anna', 'b', 'ben'])
    await b.release()
    await (await waiting).release()
  })

  it('forces the release of a lock, with a note for its holder', async () => {
    await using keeper = await connect(cluster.addresses)
    const held = await keeper.lock('stuck')
    await open('name/stuck')
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByLabel('Who does this, and why?').fill('carla: the job hangs')
    await page.getByRole('button', { name: 'Force release', exact: true }).click()
    await page.getByRole('table', { name: 'Interventions' }).getByText('carla: the job hangs').waitFor()
    assert.equal(held.state, 'lost')
    assert.ok(held.signal.reason instanceof LockLostError)
  })

  it('does not force the release of a holder that came after the one in its dialog', async () => {
    await using keeper = await connect(cluster.addresses)
    const first = await keeper.lock('passed')
    await open('name/passed')
    await page.getByRole('heading', { name: 'passed' }).waitFor()
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByRole('dialog').getByText(`token ${first.token}`).waitFor()
    await first.release()
    await using second = await keeper.lock('passed')
    await page.getByLabel('Who does this, and why?').fill('carla')
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').getByRole('alert').waitFor()
    assert.deepEqual(
      (await keeper.get('passed')).holders.map(({ token }) => token),
      [second.token],
    )
    await page.keyboard.press('Escape')
  })

  it('forces only the chosen one of several holders, also at a second press after a lost reply', async (t) => {
    await using keeper = await connect(cluster.addresses)
    const pool = keeper.semaphore('chosen', { capacity: 2 })
    const [healthy, stuck] = [await pool.acquire(), await pool.acquire()]
    const waiting = pool.acquire()
    await open('name/chosen')
    await page.getByRole('heading', { name: 'chosen' }).waitFor()
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByLabel('Which holder?').selectOption(`${stuck.token}`)
    await page.getByRole('dialog').getByText('It loses 1 permit:').waitFor()
    await page.getByLabel('Who does this, and why?').fill('carla')
    t.after(() => page.unrouteAll())
    await page.route('**/ForceRelease', (route) => route.fetch().then(() => route.abort()))
    await page.keyboard.press('Enter')
    await page.getByText('may or may not have been done').waitFor()
    const successor = await waiting
    await page.unrouteAll()
    await page.getByRole('button', { name: 'Force release', exact: true }).click()
    await page.getByText('may or may not have been done').waitFor({ state: 'detached' })
    await page.getByRole('dialog').getByRole('alert').waitFor()
    assert.deepEqual(
      (await keeper.get('chosen')).holders.map(({ token }) => token),
      [healthy.token, successor.token],
    )
    await page.keyboard.press('Escape')
  })

  it('gets its buttons after a failed check of access, and shows the result of a request', async (t) => {
    await using keeper = await connect(cluster.addresses)
    await keeper.lock('asked')
    t.after(() => page.unrouteAll())
    await page.route('**/CheckAccess', (route) => route.abort())
    await open('name/asked')
    await page.getByText('Still checking what you may do').waitFor()
    await page.unrouteAll()
    await page.getByRole('button', { name: 'Request release…' }).click()
    await page.getByLabel('Who does this, and why?').fill('carla')
    await page.keyboard.press('Enter')
    await page.getByText('Asked 1 holder to release it').waitFor()
    await page.getByRole('button', { name: 'Close' }).click()
  })

  it('tells long names apart that differ only in the middle', async () => {
    await using keeper = await connect(cluster.addresses)
    const names = ['eu', 'us'].map((region) => `long/${'a'.repeat(50)}/${region}/${'z'.repeat(50)}`)
    for (const name of names) await keeper.lock(name)
    await open('')
    await page.getByLabel('Names that begin with').fill('long/')
    for (const name of names) await page.getByText(name, { exact: true }).waitFor()
  })

  it('goes on when the node dies from which it came, and shows the new leader', async () => {
    const leader = await cluster.leader()
    await open('')
    await page.getByText(`node ${leader.id} is the leader`).waitFor()
    await page.getByRole('heading', { name: 'Healthy' }).waitFor()
    await leader.kill()
    const next = await cluster.leader()
    await page.getByText(`node ${next.id} is the leader`).waitFor()
    await page
      .getByRole('row', { name: `${leader.id} ${cluster.clientAddress(leader.id)} unreachable` })
      .waitFor()
    await page.getByRole('heading', { name: 'Degraded' }).waitFor()
  })
})

it('with TLS, the web page asks for a token, and then shows all nodes', {
  skip: NO_BROWSER,
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true })
  await using browser = await startBrowser()
  const page = await browser.newPage({ ignoreHTTPSErrors: true })
  const connection = ['--connect', cluster.addresses, '--tls', cluster.tls]
  await runCli([...connection, 'user', 'set', 'anna', '--role', 'admin'])
  const { stdout } = await runCli([...connection, 'token', 'create', 'anna'])
  await page.goto(`https://${cluster.adminAddresses[0]}/`)
  await page.getByLabel('Token').fill('wrong')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('this token is unknown').waitFor()
  await page.getByLabel('Token').fill('“wrong”')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('characters that no token has').waitFor()
  await page.getByLabel('Token').fill(`${stdout.trim()}\u200b`)
  await page.getByRole('button', { name: 'Sign in' }).click()
  for (const address of cluster.clientAddresses)
    await page
      .getByRole('row', { name: address })
      .getByText(/leader|follower/)
      .waitFor()
  await page.getByRole('button', { name: 'Sign out' }).click()
  await page.getByRole('heading', { name: 'Sign in' }).waitFor()
})
