/** VitePress writes the path of a site into all its files. A release cannot know that path, so its pages work it out when they load. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, extname, join, relative } from 'node:path'
import ts from 'typescript'

export const UNKNOWN_BASE = '/UNKNOWN-BASE/'

/** Replaces `UNKNOWN_BASE` in the built site. */
export function allowAnyFolder(site: string): void {
  for (const file of readdirSync(site, { recursive: true, encoding: 'utf8' })) {
    const path = join(site, file)
    const rewrite = { '.js': inScript, '.css': inPaths, '.html': inPage }[extname(path)]
    if (rewrite === undefined) continue
    const text = readFileSync(path, 'utf8')
    if (text.includes(UNKNOWN_BASE))
      writeFileSync(path, rewrite(text, `${relative(dirname(path), site) || '.'}/`))
  }
}

function inPaths(text: string, toRoot: string): string {
  return text.replaceAll(UNKNOWN_BASE, toRoot)
}

function inPage(html: string, toRoot: string): string {
  const findBase = `siteBase = new URL('${toRoot}', location.href).pathname`
  // The sidebar stays when the address changes, so its links must not be relative.
  const fixLinks = `for (const link of document.querySelectorAll('a[href^="."]')) link.href = link.href`
  return html
    .split(/(?<=<script>)(.*?)(?=<\/script>)/s)
    .map((part, k) => (k % 2 === 1 ? inScript(part) : inPaths(part, toRoot)))
    .join('')
    .replace('</body>', `<script>${fixLinks}</script>$&`)
    .replace('<title>', `<script>${findBase}</script>$&`)
}

function inScript(code: string): string {
  const literals: ts.Node[] = []
  const visit = (node: ts.Node): void => {
    if (!code.slice(node.pos, node.end).includes(UNKNOWN_BASE)) return
    if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) literals.push(node)
    else ts.forEachChild(node, visit)
  }
  visit(ts.createSourceFile('script.js', code, ts.ScriptTarget.Latest))
  const replacement = `.split('${UNKNOWN_BASE}').join(siteBase)`
  return literals.reduceRight((text, { end }) => text.slice(0, end) + replacement + text.slice(end), code)
}
