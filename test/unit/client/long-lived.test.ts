/** The contract of everything that a program starts once: it works again after an outage of any length. */
import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import { outcomeOf } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

async function each(events, onNext): Promise<void> {
  for await (const event of events) onNext(event)
}

/** Each calls `see` with what it gets. After the outage, somebody leads and joins its name, with the value 'after'. */
const OBSERVERS = {
  'keeper.watch': (keeper, name, see) => each(keeper.watch(name), see),
  'election.observe': (keeper, name, see) => each(keeper.election(name).observe(), see),
  'group.watch': (keeper, name, see) => each(keeper.group(name).watch(), see),
  'countDown.wait': (keeper, name, see) =>
    keeper
      .countDown(name, 1)
      .wait()
      .then(
        () => see('after'),
        // A node that has restarted cannot rule out that the count was complete meanwhile.
        (error) => (error.code === 'CONFLICT' ? see('after') : Promise.reject(error)),
      ),
}

/** These can also be started during an outage. */
const SUBSCRIPTIONS = {
  'election.onLeader': (keeper, name, onNext, onError) => keeper.election(name).onLeader({ onNext, onError }),
  'group.onChange': (keeper, name, onNext, onError) => keeper.group(name).onChange({ onNext, onError }),
}

const WORKERS = {
  'election.lead': (keeper, name, work) => keeper.election(name).lead(work),
  'a schedule with every': (keeper, name, work, onError) =>
    keeper.schedule(name, { every: '5s', onError }, work),
  'a schedule with cron': (keeper, name, work, onError) =>
    keeper.schedule(name, { cron: '*/5 * * * * *', onError }, work),
}

const EARLY = { ...OBSERVERS, ...SUBSCRIPTIONS, ...WORKERS }
const LATE = Object.fromEntries(
  Object.entries({ ...SUBSCRIPTIONS, ...WORKERS }).map(([name, start]) => [`${name} (started in it)`, start]),
)

for (const outage of ['12s', '3m'])
  describe(`after an outage of ${outage}`, () => {
    const members = {}
    const outages = []

    before(async () => {
      await using t = await testCluster({ nodes: 1 })
      const keeper = await t.connect()
      const startAll = (starts) => {
        for (const [name, start] of Object.entries(starts)) {
          members[name] = { seen: [], errors: [] }
          const see = (event) => void members[name].seen.push(event)
          const fail = (error) => void (error.code === 'CLOSED' || members[name].errors.push(error))
          Promise.resolve(start(keeper, name, see, fail)).catch(fail)
        }
      }
      startAll(EARLY)
      const onOutage = (error) => outages.push(error)
      keeper.election('quiet').onLeader({ onNext: () => undefined, onError: assert.ifError }, { onOutage })
      await t.advance('1s')
      await t.killLeader()
      startAll(LATE)
      await t.advance(outage)
      for (const member of Object.values(members)) member.seen.length = 0
      await t.restartNodes()
      const other = await t.connect()
      for (const name of Object.keys(members).filter((name) => !isWorker(name))) {
        await other.election(name).campaign('after')
        await other.group(name).join('after')
      }
      await t.advance('30s')
    })

    for (const name of Object.keys({ ...EARLY, ...LATE }))
      it(`${name} continues`, () => {
        const { seen, errors } = members[name]
        if (isWorker(name)) {
          assert.notEqual(seen.length, 0)
          for (const error of errors) assert.equal(outcomeOf(error), 'notDone', String(error))
        } else {
          assert.deepEqual(errors, [])
          assert.match(JSON.stringify(seen), /"after"/)
        }
      })

    it('a watch has reported the outage', () => {
      assert.deepEqual(new Set(outages.map(({ name }) => name)), new Set(['ConnectError']))
    })
  })

function isWorker(name: string): boolean {
  return Object.keys(WORKERS).some((worker) => name.startsWith(worker))
}
