/** A line of the last release's surface may be gone only if the changelog has told its users. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { lastRelease, RECORDED, ROOT } from '../recordings.js'

const WORD = /-*[@$\w]+(?:-\w+)*/g

/** The lines of `recorded/<last release>/<file>`. */
export function recordedSurface(file: string): string[] {
  return readFileSync(join(RECORDED, lastRelease(), file), 'utf8')
    .trim()
    .split('\n')
}

/** The words that the changelog has in backticks, in its sections since the last release. */
export function announcedNames(
  changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'),
  release = lastRelease(),
): Set<string> {
  const [since = ''] = changelog.split(`\n## ${release}\n`)
  return new Set(since.match(/`[^`\n]+`/g)?.flatMap(wordsOf))
}

/**
 * Returns the recorded lines that are gone and not announced. A removal is announced by the word at which its line leaves all present
 * lines, so the members of a removed type need no mention. If only the facts about a name have changed, that name counts too.
 */
export function unannouncedRemovals(
  recorded: readonly string[],
  present: Iterable<string>,
  announced: ReadonlySet<string>,
): string[] {
  const lines = new Set(present)
  const beginnings = new Set([...lines].flatMap((line) => beginningsOf(wordsOf(line))))
  return recorded.filter((line) => {
    if (lines.has(line)) return false
    const words = wordsOf(line)
    const gone = beginningsOf(words).findIndex((beginning) => !beginnings.has(beginning))
    return !namesAt(line, gone).some((name) => announced.has(name))
  })
}

export function assertRemovalsAnnounced(recorded: readonly string[], present: Iterable<string>): void {
  const lost = unannouncedRemovals(recorded, present, announcedNames())
  assert.ok(
    lost.length === 0,
    `these of ${lastRelease()} are gone. Restore them, or name them in backticks in CHANGELOG.md, with the step to take:\n${lost.join('\n')}`,
  )
}

/** A line is a path, and maybe a colon and a fact. The fact can begin with the name of a flag or an argument, or have that of a method. */
function namesAt(line: string, gone: number): string[] {
  const [path = '', fact = ''] = line.split(/: (.*)/)
  const names = wordsOf(path.replace(/ may be left out$/, ''))
  if (gone >= 0 && gone < names.length && !/^\d+$/.test(names[gone]!)) return [names[gone]!]
  const inFact =
    /^(?:keyword |label )?(-+[\w-]+|(?<= )\w+$|\w+(?= may be left out))|(\w+)\(|^public .* (\w+)$/.exec(fact)
  return [inFact?.slice(1).find(Boolean) ?? names.findLast((name) => !/^(\d+|value)$/.test(name))!]
}

function wordsOf(text: string): string[] {
  return text.match(WORD) ?? []
}

function beginningsOf(words: readonly string[]): string[] {
  return words.map((_, k) => words.slice(0, k + 1).join(' '))
}
