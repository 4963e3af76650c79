import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

interface ProductBug {
  readonly right: string
  readonly wrong: string
  /** What chaos must report. */
  readonly finding: RegExp
}

/** These are replacements in the bundles of a node. */
export const PRODUCT_BUGS: Readonly<Record<string, ProductBug>> = {
  'fast-clock': {
    right: 'this.#at += countedMs',
    wrong: 'this.#at += 5 * countedMs',
    finding: /has lost its lock without a fault/,
  },
  'reader-joins-writer': {
    right: '|| holder.mode.kind === "shared"',
    wrong: '|| true',
    finding: /holds: Illegal/,
  },
  'extra-permit': {
    right: 'return capacityOf(queue, mode) -',
    wrong: 'return 1 + capacityOf(queue, mode) -',
    finding: /holds: Illegal/,
  },
}

/** Returns the one bundle in `programs` that the bug changes, with its new text. */
export function withBug(programs: string, name: string): [path: string, text: string] {
  const { right, wrong } = PRODUCT_BUGS[name]!
  const paths = readdirSync(programs)
    .map((file) => join(programs, file))
    .filter((path) => path.endsWith('.js') && readFileSync(path, 'utf8').includes(right))
  assert.equal(paths.length, 1, `the bug ${name} has no single place; correct planted-bugs.ts`)
  return [paths[0]!, readFileSync(paths[0]!, 'utf8').replace(right, wrong)]
}

/** `main` is the program of an unpacked copy of the package. */
export function plantBug(main: string, name: string): void {
  writeFileSync(...withBug(join(main, '../../../programs'), name))
}
