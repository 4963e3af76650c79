/**
 * The client's bundle has these in place of two symbols that the sandbox of Jest 29 lacks before Node.js 24. There, a program's own
 * `lock[Symbol.asyncDispose]` reads the property "undefined", so that is the key of the method.
 */
const { dispose = 'undefined', asyncDispose = 'undefined' } = Symbol

export { asyncDispose as 'Symbol.asyncDispose', dispose as 'Symbol.dispose' }
