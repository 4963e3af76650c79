import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const MESSAGES = 'src/protocol/lockkeeper/v1/lockkeeper.d.ts'
const IMPORTED = /(?:from |import\()["'](\.[^"']+)["']/g

/** Copies the declarations that `entry` needs, itself included, with their folders. */
export function copyTypes(from: string, to: string, entry: string): void {
  const seen = new Set<string>()
  const copy = (file: string): void => {
    if (seen.has(file)) return
    seen.add(file)
    const text = readFileSync(join(from, file), 'utf8')
    const kept = file === MESSAGES ? messagesOnly(text) : text
    mkdirSync(dirname(join(to, file)), { recursive: true })
    writeFileSync(join(to, file), kept.replace(/^\/\/# sourceMappingURL.*$/m, ''))
    for (const [, path] of kept.matchAll(IMPORTED)) copy(join(dirname(file), path!).replace(/\.js$/, '.d.ts'))
  }
  copy(entry)
}

/** The generated file begins with the messages. What follows, their encoding and the service, needs gRPC. */
function messagesOnly(text: string): string {
  const start = text.search(/^export (?:declare enum|interface)/m)
  const end = text.search(/^export declare const \w+: MessageFns/m)
  return text.slice(start, end)
}
