/**
 * A whole cluster inside a unit test, on a virtual clock.
 *
 *     const t = await testCluster()
 *     const keeper = await t.connect()
 *     const lock = await keeper.lock('orders/42')
 *     await t.expire(lock)
 */
export { NotFencedError, TestClusterError } from './errors.js'
export type { FencedWork } from './paused-work.js'
export { type GuardedResource, provesFenced } from './proves-fenced.js'
export type { ClientOrClaim, TestCluster, TestClusterOptions } from './test-cluster.js'
export { testCluster } from './virtual-cluster.js'
