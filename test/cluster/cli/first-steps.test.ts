import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { connect } from '../../../src/client/index.js'
import { Cli, MAIN } from '../../support/harness/cli.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { blocksOf } from '../../support/pages.js'

const GETTING_STARTED = 'docs/use/getting-started.md'

describe('a newcomer with "lockkeeper dev"', () => {
  let node: Cli
  let project: PageProject
  let client: string
  let admin: string
  before(async () => {
    project = new PageProject(GETTING_STARTED)
    node = new Cli(['dev', '--port', '0', '--temporary'])
    const { text } = await node.line(/ready/)
    client = /clients at ([^,]+)/.exec(text)![1]!
    admin = /admin at ([^,]+)/.exec(text)![1]!
  })
  after(async () => {
    project[Symbol.dispose]()
    node.signal('SIGTERM')
    await node.ended()
  })

  it('gets a link to the web page', async () => {
    const { text } = await node.line(/web page at /)
    assert.equal(text, `lockkeeper: web page at http://${admin}`)
  })

  it('takes a lock with lock.mjs of the README, as a plain module', async () => {
    const [{ code }] = blocksOf('README.md', { heading: 'Try it in your project', language: 'js' })
    assert.ok(code.includes("'127.0.0.1:7101'"))
    project.write('lock.mjs', code.replace('127.0.0.1:7101', client))
    assert.match(await project.run(process.execPath, 'lock.mjs'), /^only me, with fencing token \d+\n$/)
  })

  it('charges once and runs a schedule as the README shows it', async () => {
    const heading = 'Charge a card once, and schedule a job'
    const [{ code }] = blocksOf('README.md', { heading, language: 'js' })
    project.write('jobs.mjs', code.replace('127.0.0.1:7101', client))
    await using program = project.start([process.execPath, 'jobs.mjs'])
    await program.line(/^receipt r-17$/)
    await program.line(/^paying out$/)
    const schedules = await project.run(process.execPath, MAIN, 'schedules', '--connect', client)
    assert.match(schedules, /^payout .* shop-1/m)
  })

  it('runs a command under a lock', async () => {
    const [{ code }] = blocksOf(GETTING_STARTED, { heading: 'Run a command under a lock' })
    const command = code.replace('npx lockkeeper', `"$0" "$1" --connect ${client}`)
    assert.match(await project.run('sh', '-c', command, process.execPath, MAIN), /^\d+\n$/)
  })

  it('runs two workers, which both get the lock', async () => {
    const worker = () => project.run('env', `LOCKKEEPER_ADDRESSES=${client}`, process.execPath, 'worker.mjs')
    const [first, second] = await Promise.all([worker(), worker()])
    for (const output of [first, second]) assert.match(output, /^working with token \d+\n$/)
    assert.notEqual(first, second)
  })

  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    it(`stops a worker with ${signal}, which leaves its lock free`, async () => {
      await using worker = project.start([process.execPath, 'worker.mjs'], { LOCKKEEPER_ADDRESSES: client })
      await worker.line(/^working/)
      worker.signal(signal)
      assert.equal((await worker.ended()).stderr, '')
      await using keeper = await connect(client)
      assert.equal((await keeper.get('orders/42')).holderCount, 0)
    })

  it('takes a lock over HTTP', { skip: needs('curl', 'jq') }, async () => {
    const blocks = blocksOf('docs/use/other-languages.md', { heading: 'JSON over HTTP' })
    const script = blocks.map(({ code }) => code.replace('127.0.0.1:7301', admin)).join('')
    assert.match(await project.run('sh', '-ec', script), /^\{"token":"\d+",.*\}\{\}$/)
  })

  it('does work once over HTTP, and not again after a caller that has stopped', {
    skip: needs('curl', 'jq'),
  }, async () => {
    const [block] = blocksOf('docs/use/other-languages.md', { heading: 'Work that is done once' })
    const script = block!.code.replace('127.0.0.1:7301', admin)
    assert.equal(await project.run('sh', '-ec', script), 'charging the card\n{"recorded":true}')
    const storedBy = async (again: string) =>
      JSON.parse(await project.run('sh', '-ec', again)).storedResult.data
    assert.equal(await storedBy(script), '"r-19"')
    const other = script.replaceAll('charge/19', 'charge/20')
    assert.equal(await project.run('sh', '-ec', other.replace(/call Finish.*/, '')), 'charging the card\n')
    assert.equal(await storedBy(other), '(unknown)')
  })

  it('runs a scheduled job over HTTP', { skip: needs('curl', 'jq') }, async () => {
    const [block] = blocksOf('docs/use/other-languages.md', { heading: 'Schedule a job' })
    const script = block!.code.replace('127.0.0.1:7301', admin).replace('0 2 * * *', '* * * * * *')
    assert.equal(await project.run('sh', '-ec', script), 'paying out\n{"recorded":true}')
  })
})
