import type { BuildOptions } from 'esbuild'

/**
 * The client's bundle has constants in place of two symbols that the sandbox of Jest 29 lacks before Node.js 24. There, a program's own
 * `lock[Symbol.asyncDispose]` reads the property "undefined", so that is the key of the method.
 *
 * Each file declares them itself. esbuild would assign the exports of a shared module lazily, and Turbopack takes those for undefined.
 */
export const DISPOSE_SYMBOLS = {
  define: { 'Symbol.dispose': '__dispose', 'Symbol.asyncDispose': '__asyncDispose' },
  banner: {
    js: 'const __dispose = Symbol.dispose ?? "undefined", __asyncDispose = Symbol.asyncDispose ?? "undefined";',
  },
} satisfies BuildOptions
