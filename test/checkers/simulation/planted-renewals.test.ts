import assert from 'node:assert/strict'
import { describe, type TestContext } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { Proposals, type ReplyListener } from '../../../src/replica/proposals/proposals.js'
import { SteadySessions } from '../../../src/replica/renewals/steady-sessions.js'
import { Replica } from '../../../src/replica/replica.js'
import { fullTest } from '../../support/full-run.js'
import { Simulation } from './simulation.js'

const SEEDS_MAX = 40
const { confirmLeadership } = Replica.prototype
const { proposeAsLeader } = Proposals.prototype
const { onStatus } = SteadySessions.prototype

type Confirmed = (index: number) => void

const BUGS: Readonly<Record<string, (mock: TestContext['mock']) => void>> = {
  'a reply before the leadership is confirmed'(mock) {
    mock.method(Replica.prototype, 'confirmLeadership', function (this: Replica, callback: Confirmed) {
      callback(this.status.commitIndex)
    })
  },
  'a note after the round has begun'(mock) {
    const inFlight = new WeakMap<Replica, Confirmed[]>()
    mock.method(Replica.prototype, 'confirmLeadership', function (this: Replica, callback: Confirmed) {
      if (inFlight.has(this)) return void inFlight.get(this)!.push(callback)
      const callbacks = [callback]
      inFlight.set(this, callbacks)
      confirmLeadership.call(this, (index) => {
        inFlight.delete(this)
        for (const each of callbacks) each(index)
      })
    })
  },
  'a renewal that overtakes a proposed deadline'(mock) {
    const propose = function (this: Proposals, command: Command, listener: ReplyListener) {
      if (command.op !== 'setDeadlines') return proposeAsLeader.call(this, command, listener)
      proposeAsLeader.call(this, command, { isGone: false, onReply: () => undefined })
      listener.onReply({ kind: 'accepted' })
    }
    mock.method(Proposals.prototype, 'proposeAsLeader', propose)
  },
  'a new leader that counts from the last logged renewal'(mock) {
    let isNewLeader = false
    mock.method(SteadySessions.prototype, 'onStatus', function (this: SteadySessions) {
      isNewLeader = true
      onStatus.call(this)
      isNewLeader = false
    })
    const propose = function (this: Proposals, command: Command, listener: ReplyListener) {
      if (command.op !== 'setDeadlines' || !isNewLeader) return proposeAsLeader.call(this, command, listener)
      const sessions = command.sessions.map(({ session }) => ({ session, heardAt: 0 }))
      proposeAsLeader.call(this, { ...command, sessions }, listener)
    }
    mock.method(Proposals.prototype, 'proposeAsLeader', propose)
  },
}

describe('the simulation detects', () => {
  for (const [bug, plant] of Object.entries(BUGS))
    fullTest(`${bug} (P6)`, async (t) => {
      plant(t.mock)
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        const { breach } = await new Simulation({
          seed,
          troubleMs: 8_000,
          seams: { onlyStallsLeaders: true },
        }).run()
        if (breach === undefined) continue
        t.diagnostic(`seed ${seed}: ${breach.promise}`)
        return assert.match(breach.promise, /^(P6|P7 honest TTL: expired early)/)
      }
      assert.fail(`none of ${SEEDS_MAX} seeds has found it`)
    })
})
