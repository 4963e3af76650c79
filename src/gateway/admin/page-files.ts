import { readFileSync } from 'node:fs'
import type { AdminNode } from './admin-nodes.js'
import type { HttpResponse } from './responses.js'

/** The build output of src/cli/page/. */
const DIRECTORY = new URL('../../cli/page/', import.meta.url)

const FILES: ReadonlyMap<string, { readonly file: string; readonly contentType: string }> = new Map([
  ['/', { file: 'index.html', contentType: 'text/html; charset=utf-8' }],
  ['/sale.html', { file: 'sale.html', contentType: 'text/html; charset=utf-8' }],
  ['/sale.js', { file: 'sale.js', contentType: 'text/javascript; charset=utf-8' }],
  ['/main.js', { file: 'main.js', contentType: 'text/javascript; charset=utf-8' }],
  ['/openapi.json', { file: '../../../../src/protocol/openapi.json', contentType: 'application/json' }],
  ['/main.css', { file: 'main.css', contentType: 'text/css; charset=utf-8' }],
])

/** Each file is cached, because anybody can request it and file descriptors are limited. */
const contents = new Map<string, Buffer>()

export function pageFile(path: string): HttpResponse | undefined {
  const found = FILES.get(path)
  if (found === undefined) return undefined
  const body = contents.get(found.file) ?? readFileSync(new URL(found.file, DIRECTORY))
  contents.set(found.file, body)
  return { status: 200, contentType: found.contentType, body }
}

/**
 * Returns the Content-Security-Policy: the page may run only its own scripts, talk only to nodes, and not be
 * framed.
 */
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
