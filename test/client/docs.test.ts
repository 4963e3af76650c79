import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { sectionsOf } from '../pages.js'
import { script } from './script.js'
import { Served } from './served.js'

describe('the JavaScript of docs/use/typescript.md', () => {
  const served = new Served()
  for (const section of sectionsOf('docs/use/typescript.md')) {
    const blocks = section.blocks.filter(({ language }) => language === 'js').map(({ code }) => code)
    if (blocks.length === 0) continue
    it(`runs as shown in "${section.heading}"`, async () => {
      await using program = script(
        served.address,
        `const keeper = await (await import('lockkeeper')).connect(addresses)
        ${blocks.join('\n')}
        if (typeof handler === 'function') await handler({ orderId: 1 }).then(() => shared.close())
        await keeper.close()`,
      )
      const { code, stderr } = await program.ended()
      assert.deepEqual([code, stderr], [0, ''])
    })
  }
})
