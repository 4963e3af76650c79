import { readFileSync } from 'node:fs'
import type { AdminNode } from './admin-nodes.js'
import type { HttpResponse } from './responses.js'

/** What `npm run build` makes of src/cli/page/. */
const DIRECTORY = new URL('../../cli/page/', import.meta.url)

const FILES: ReadonlyMap<string, { readonly file: string; readonly contentType: string }> = new Map([
  ['/', { file: 'index.html', contentType: 'text/html; charset=utf-8' }],
  ['/sale.html', { file: 'sale.html', contentType: 'text/html; charset=utf-8' }],
  ['/sale.js', { file: 'sale.js', contentType: 'text/javascript; charset=utf-8' }],
  ['/main.js', { file: 'main.js', contentType: 'text/javascript; charset=utf-8' }],
  ['/openapi.json', { file: '../../../../src/protocol/openapi.json', contentType: 'application/json' }],
  ['/main.css', { file: 'main.css', contentType: 'text/css; charset=utf-8' }],
])

/** By file. Each is read once: anybody can ask for it, and descriptors are limited. */
const contents = new Map<string, Buffer>()

/** The file at this path, of a web page or of the contract; undefined if there is none. */
export function pageFile(path: string): HttpResponse | undefined {
  const found = FILES.get(path)
  if (found === undefined) return undefined
  const body = contents.get(found.file) ?? readFileSync(new URL(found.file, DIRECTORY))
  contents.set(found.file, body)
  return { status: 200, contentType: found.contentType, body }
}

/** The page may run its own scripts and no others, talk to nodes only, and not be shown inside of another page. */
export function securityPolicy(nodes: readonly AdminNode[]): string {
  const urls = nodes.map(({ url }) => url)
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    ["connect-src 'self'", ...urls].join(' '),
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ')
}
