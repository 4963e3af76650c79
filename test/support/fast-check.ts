// biome-ignore lint/style/noRestrictedImports: all tests get the library from here
import * as fc from 'fast-check'
import { effort } from './full-run.js'

const { TEST_SEED } = process.env
if (TEST_SEED && !/^-?\d+$/.test(TEST_SEED))
  throw new Error(`TEST_SEED must be an integer, not '${TEST_SEED}'`)

/** A commit gets the same cases in every run. Only the full run draws new ones. */
const seed = TEST_SEED ? Number(TEST_SEED) : effort(1, undefined)

// By default, arrays and strings have about ten elements at most, whatever their `maxLength`.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true, seed })

export default fc
