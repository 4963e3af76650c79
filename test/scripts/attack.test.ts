import assert from 'node:assert/strict'
import { it } from 'node:test'
import { harmOf } from '../../scripts/attack/harm.js'

const UP = { isRunning: true }
const DOWN = { isRunning: false }

it('an attack fails if a session is lost, a leader is deposed or a node ends', () => {
  assert.deepEqual(harmOf({ sessionsLost: 0, elections: 0, nodes: [UP, UP] }), [])
  assert.deepEqual(harmOf({ sessionsLost: 2, elections: 1, nodes: [UP, DOWN] }), [
    'sessions of other clients lost: 2',
    'leaders deposed: 1',
    'nodes ended: 1',
  ])
})

it('a leader that the attack kills explains one election and one ended node', () => {
  assert.deepEqual(harmOf({ sessionsLost: 0, elections: 1, nodes: [UP, DOWN] }, 1), [])
  assert.deepEqual(harmOf({ sessionsLost: 0, elections: 2, nodes: [UP, DOWN] }, 1), ['leaders deposed: 1'])
})
