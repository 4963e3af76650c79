import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { script } from './script.js'
import { Served } from './served.js'

const SECTION = /^### (.*)\n((?:(?!#).*\n)*)/gm
const BLOCK = /^```js\n([\s\S]*?)^```$/gm

describe('the JavaScript of docs/use/typescript.md', () => {
  const served = new Served()
  for (const [, title, text] of readFileSync('docs/use/typescript.md', 'utf8').matchAll(SECTION)) {
    const blocks = [...text!.matchAll(BLOCK)].map(([, code]) => code)
    if (blocks.length === 0) continue
    it(`runs as shown in "${title}"`, async () => {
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
