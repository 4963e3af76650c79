export { mustJoin } from './existing-cluster.js'
export { watchFencedOff } from './fenced-off.js'
export { rejoin } from './rejoin.js'
export { isIdentityLost, repair } from './repair.js'
