import { shareClass } from '../client/copies.js'

/** The test cluster cannot do what the test asks for. The message says why. */
export class TestClusterError extends Error {
  override readonly name = 'TestClusterError'
}
shareClass(TestClusterError, 'TestClusterError')

/** `provesFenced` has seen a late write change the resource. */
export class NotFencedError extends Error {
  override readonly name = 'NotFencedError'
}
shareClass(NotFencedError, 'NotFencedError')
