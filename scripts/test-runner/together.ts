/** Runs the test files that are its arguments in one process, which then loads and optimises the product only once. */
import { describe } from 'node:test'
import { pathToFileURL } from 'node:url'

for (const file of process.argv.slice(2)) describe(file, () => import(pathToFileURL(file).href))
