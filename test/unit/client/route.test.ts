import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Route } from '../../../src/client/connection/route.js'

const members = [1, 2, 3].map((id) => ({ id, clientAddress: `n:${id}`, peerAddress: '', connected: true }))

function attemptsAfter(reached: string, count: number): string[] {
  const route = new Route(['proxy:1'])
  route.onReached(reached)
  route.learn({ leaderId: 1, members }, reached)
  return Array.from({ length: count }, () => {
    const address = route.next(reached)
    route.trying(address)
    return address
  })
}

test('a client that came through a proxy tries it first, and again after each member', () => {
  assert.deepEqual(attemptsAfter('proxy:1', 6), ['proxy:1', 'n:2', 'proxy:1', 'n:3', 'proxy:1', 'n:1'])
})

test('a client that has reached a member tries the others before the proxy', () => {
  assert.deepEqual(attemptsAfter('n:1', 3), ['n:2', 'n:3', 'proxy:1'])
})
