import type { Ban } from './banned.js'
import type { TextFile } from './files.js'

/** Each check returns a sentence for every breach: where, what, and what to do instead. */

/** Breaches of `bans` in what we write by hand. The checks themselves name what they look for. */
export function bannedText(files: readonly TextFile[], bans: readonly Ban[]): string[] {
  return files
    .filter(({ path }) => !/^(LICENSE$|(src\/protocol|test\/repository\/tidy)\/)|\.png$/.test(path))
    .flatMap((file) => bans.flatMap((ban) => breachesOf(ban, file)))
}

function breachesOf([pattern, instead, where]: Ban, { path, text }: TextFile): string[] {
  if (where?.test(path) === false) return []
  return [...text.matchAll(new RegExp(pattern, `g${pattern.flags}`))].map((match) => {
    const line = text.slice(0, match.index).split('\n').length
    return `${path}:${line} has "${match[0]}"; ${instead}`
  })
}

const TYPE = /^(?:export )?(?:abstract |const )?(?:interface|type|class|enum) (\w+)/gm

/** Names of types that the product declares, and that are declared again, be it in a test. Examples stand alone. */
export function repeatedTypes(files: readonly TextFile[]): string[] {
  const places = new Map<string, string[]>()
  for (const { path, text } of files)
    for (const [, name] of path.startsWith('examples/') ? [] : text.matchAll(TYPE))
      places.set(name!, [...(places.get(name!) ?? []), path])
  return [...places]
    .filter(([name]) => name !== 'MessageFns') // ts-proto declares it in each file
    .filter(([, paths]) => paths.length > 1 && paths.some((path) => /^(raft|src)\//.test(path)))
    .map(([name, paths]) => `${name} is declared in ${paths.join(', ')}; one type, one name`)
}

/** The faults that consensus and storage must survive (test/faults.md), by the numbers that tests name in their titles. */
const FAULTS = 32

export function untestedFaults(files: readonly TextFile[]): string[] {
  const titles = files.flatMap(({ text }) => text.match(/\(faults? [\d, and]+\)/g) ?? [])
  const tested = new Set(titles.flatMap((title) => title.match(/\d+/g)!.map(Number)))
  return Array.from({ length: FAULTS }, (_, k) => k + 1)
    .filter((fault) => !tested.has(fault))
    .map((fault) => `no test is named after fault ${fault}; write one, and put (fault ${fault}) in its title`)
}

/** The formatter wraps code at this width, but leaves comments alone. Ruff checks those of Python. */
const WIDTHS: Readonly<Record<string, number>> = {
  ts: 110,
  tsx: 110,
  css: 110,
  proto: 120,
  go: 120,
  java: 100,
}
const WRAPPED = /^(raft|src|clients\/(go|java\/(client|spring)))\//
const GENERATED = /generated\.|\/wire\/.*\.(ts|go)$|\/v1\/lockkeeper\.ts$/i
/** A table, a diagram or a directive loses its meaning if it is wrapped. */
const UNWRAPPABLE = /^\s*(\/\/|\*) (\||biome-ignore | {4}|.*\S {3})/

export function longComments(files: readonly TextFile[]): string[] {
  return files.flatMap(({ path, text }) => {
    const width = WIDTHS[path.split('.').at(-1)!]
    if (width === undefined || !WRAPPED.test(path) || GENERATED.test(path)) return []
    return text.split('\n').flatMap((line, k) => {
      const isLong = line.replaceAll('\t', '    ').length > width && /(^|\s)(\/\/|\/\*+) |^\s*\* /.test(line)
      return isLong && !UNWRAPPABLE.test(line)
        ? `${path}:${k + 1} has a long comment; wrap it at ${width} columns`
        : []
    })
  })
}
