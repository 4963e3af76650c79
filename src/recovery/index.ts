export { watchFencedOff } from './fenced-off.js'
export { rejoin } from './rejoin.js'
export { isIdentityLost, repair } from './repair.js'
