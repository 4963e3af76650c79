import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Shop, type StockWrite } from '../../../src/cli/sale/shop.js'

it('the shop refuses a late write that arrives between the read and the write of the next holder', async () => {
  await using shop = await Shop.open({ stock: 1, checksTokens: true, onRead: () => undefined })
  const read = async (token: number) => (await fetch(`${shop.url}?server=1&token=${token}`)).json()
  const write = async (body: StockWrite) =>
    (await fetch(shop.url, { method: 'PUT', body: JSON.stringify(body) })).json()

  assert.deepEqual([await read(1), await read(2), await read(1)], [1, 1, 1])
  assert.equal(await write({ buyer: 1, stock: 0, token: 1 }), false)
  assert.equal(await write({ buyer: 2, stock: 0, token: 2 }), true)
  assert.deepEqual([shop.sold, shop.lateWrites], [1, 1])
})
