import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

/** All tests that run a page of the manual read it with this file. */

/** A fenced block of code, without the indentation of its list. */
export interface CodeBlock {
  readonly language: string
  readonly code: string
  /** The name of its file, if the first line is a comment with that name. */
  readonly file: string | undefined
  /** The number of the list item that it is in. */
  readonly step: number | undefined
}

/** The text from one heading to the next one, of any level. */
export interface PageSection {
  readonly heading: string
  readonly blocks: readonly CodeBlock[]
}

/** A command in a block of the language `console`, and the output that the page shows for it. */
export interface ShownCommand {
  readonly command: string
  readonly lines: readonly string[]
}

const PART =
  /^(?<indent> *)```(?<language>\w*)\n(?<code>[\s\S]*?)^ *```$|^#+ (?<heading>.*)|^(?<step>\d+)\. /gm
const FILE = /^(?:\/\/|#) ([\w.-]+\.\w+)\n/

/** @param page the path from the root of the repository */
export function sectionsOf(page: string): PageSection[] {
  const sections: { heading: string; blocks: CodeBlock[] }[] = []
  let lastStep: number | undefined
  for (const { groups } of readFileSync(new URL(`../../../${page}`, import.meta.url), 'utf8').matchAll(
    PART,
  )) {
    const { indent, language, code, heading, step } = groups!
    if (heading !== undefined) sections.push({ heading, blocks: [] })
    else if (step !== undefined) lastStep = Number(step)
    else
      sections.at(-1)!.blocks.push({
        language: language!,
        code: code!.replace(new RegExp(`^${indent}`, 'gm'), ''),
        file: FILE.exec(code!.trimStart())?.[1],
        step: indent === '' ? undefined : lastStep,
      })
  }
  return sections
}

/** Returns the blocks of the page, or of one section. Fails if there are none, so that no test passes by running nothing. */
export function blocksOf(page: string, only: { heading?: string; language?: string } = {}): CodeBlock[] {
  const blocks = sectionsOf(page)
    .filter(({ heading }) => heading === (only.heading ?? heading))
    .flatMap((section) => section.blocks)
    .filter(({ language }) => language === (only.language ?? language))
  assert.ok(blocks.length > 0, `${page} has no code that matches ${JSON.stringify(only)}`)
  return blocks
}

export function commandsIn({ code }: CodeBlock): ShownCommand[] {
  return code
    .split(/^\$ /m)
    .slice(1)
    .map((text) => text.trimEnd().split('\n'))
    .map(([command, ...lines]) => ({ command: command!, lines }))
}

/** Matches output like these lines. Numbers and padding may differ, and "…" stands for any text. */
export function outputPattern(lines: readonly string[]): RegExp {
  const pattern = lines
    .join('\n')
    .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
    .replace(/\d+/g, '\\d+')
    .replace(/ +/g, ' +')
    .replaceAll('…', '[^]*')
  return new RegExp(`^${pattern}$`)
}
