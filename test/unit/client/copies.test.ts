import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LockkeeperError, RefusedError } from '../../../src/client/errors.js'

const MODULES = [
  'client/errors',
  'client/primitives/retry',
  'client/primitives/once/stored-result',
  'client/guards/fence',
  'testing/errors',
]

async function errorClasses(query: string) {
  const modules = await Promise.all(MODULES.map((path) => import(`../../../src/${path}.js${query}`)))
  return modules.flatMap(Object.values).filter((each) => each.prototype instanceof Error)
}

describe('instanceof', () => {
  it('gives the same result for an error of another copy of the client', async () => {
    const [ours, theirs] = [await errorClasses(''), await errorClasses('?copy')]
    assert.notEqual(ours[0], theirs[0])
    for (const [k, Thrown] of ours.entries())
      for (const Class of ours)
        assert.equal(
          Object.create(theirs[k].prototype) instanceof Class,
          Thrown === Class || Object.prototype.isPrototypeOf.call(Class, Thrown),
          `${Thrown.name} instanceof ${Class.name}`,
        )
  })

  it('keeps its meaning for subclasses of a program, and for other values', () => {
    class OwnError extends RefusedError {}
    assert.ok(new OwnError('BUSY', '') instanceof OwnError)
    assert.ok(new OwnError('BUSY', '') instanceof LockkeeperError)
    assert.ok(!(new RefusedError('BUSY', '') instanceof OwnError))
    for (const value of [null, undefined, 'text', new Error(), { name: 'LockkeeperError' }])
      assert.ok(!(value instanceof LockkeeperError))
  })
})
