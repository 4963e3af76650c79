import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PageProject } from '../../support/page-project.js'
import { blocksOf, sectionsOf } from '../../support/pages.js'
import { script } from './script.js'
import { Served } from './served.js'

const PAGES = ['use/typescript', 'use/lost-locks', 'use/once', 'use/primitives', 'use/schedules'].map(
  (page) => `docs/${page}.md`,
)

/** What each complete program prints. A service runs until it gets SIGTERM. */
const PROGRAMS: Readonly<Record<string, { prints: RegExp; isService?: true }>> = {
  'order.mjs': { prints: /^shipped with token \d+$/ },
  'export.mjs': { prints: /^exported$/ },
  'loss.mjs': { prints: /^the lock was lost, but the invoice was sent$/ },
  'charge.mjs': { prints: /^r-17$/ },
  'render.mjs': { prints: /^working with permit 0$/ },
  'leader.mjs': { prints: /^relaying with token \d+$/, isService: true },
  'worker.mjs': { prints: /^servers: 10\.0\.0\.7:9000$/, isService: true },
  'payout.mjs': { prints: /^waiting for 02:00$/, isService: true },
}

describe('the JavaScript of the pages on the client', () => {
  const served = new Served()
  for (const { file, language } of PAGES.flatMap((page) => blocksOf(page))) {
    if (file === undefined || language !== 'js') continue
    it(`runs ${file} as a program of its own`, async () => {
      const { prints, isService } = PROGRAMS[file]!
      using project = new PageProject(...PAGES)
      await using program = project.start([process.execPath, file], { LOCKKEEPER_ADDRESSES: served.address })
      await program.line(prints)
      if (isService) program.signal('SIGTERM')
      const { code, stderr } = await program.ended()
      assert.equal(stderr, '')
      if (!isService) assert.equal(code, 0)
    })
  }

  it('keeps a server in the group whose old membership leaves after its new one has joined', async () => {
    const keeper = await served.connect()
    const group = keeper.group('workers')
    const old = await group.join('server')
    using project = new PageProject(...PAGES)
    await using program = project.start([process.execPath, 'worker.mjs'], {
      LOCKKEEPER_ADDRESSES: served.address,
    })
    await program.line(/^servers: server 10\./)
    await using _current = await group.join('server')
    await old.leave()
    await using last = await group.join('last')
    await program.line(/^servers: 10\.\S+ server last$/)
    const seen = program.lines.length
    await last.leave()
    await program.line(/^servers: 10\.\S+ server$/, seen)
    program.signal('SIGTERM')
    await program.ended()
  })

  for (const section of PAGES.flatMap(sectionsOf)) {
    const blocks = section.blocks
      .filter(({ language, file }) => language === 'js' && file === undefined)
      .map(({ code }) => code)
    if (blocks.length === 0) continue
    it(`runs as shown in "${section.heading}"`, async () => {
      await using program = script(
        served.address,
        `const keeper = await (await import('lockkeeper')).connect(addresses)
        ${blocks.join('\n')}
        if (typeof handler === 'function') await handler({ orderId: 1 }).then(() => shared.close())
        if (typeof task === 'object') await task.destroy()
        await keeper.close()`,
      )
      const { code, stderr } = await program.ended()
      assert.deepEqual([code, stderr], [0, ''])
    })
  }
})
