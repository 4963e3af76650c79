/**
 * A module hook. To recognize a state, the search has to read private fields, so each class of raft/ gets one more method, which
 * returns them all. No statement is changed, unless a bug is to be planted.
 */
import type { LoadHook } from 'node:module'
import { parse } from 'acorn'
import { PLANTED_BUGS } from './planted-bugs.js'

export const RAFT_FOLDER = new URL('../../../raft/', import.meta.url).href

let bugName = ''

export function initialize(name = ''): void {
  bugName = name
}

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context)
  if (!url.startsWith(RAFT_FOLDER)) return loaded
  let source = String(loaded.source)
  const bug = PLANTED_BUGS[bugName]
  if (url === RAFT_FOLDER + bug?.file) {
    if (!source.includes(bug.right)) throw new Error(`${url} has no "${bug.right}"; correct planted-bugs.ts`)
    source = source.replace(bug.right, bug.wrong)
  }
  return { ...loaded, source: withReadableFields(source) }
}

export function withReadableFields(source: string): string {
  const { body } = parse(source, { ecmaVersion: 'latest', sourceType: 'module' })
  return body
    .map((statement) => ('declaration' in statement ? statement.declaration : statement))
    .filter((declaration) => declaration?.type === 'ClassDeclaration')
    .reduceRight((text, { body: { body: members, end } }) => {
      const fields = members.flatMap((member) =>
        member.type === 'PropertyDefinition' && member.key.type === 'PrivateIdentifier'
          ? `${member.key.name}: this.#${member.key.name}`
          : [],
      )
      return `${text.slice(0, end - 1)};allFields() { return { ${fields.map((field) => `${field},`).join('')} ...this } }${text.slice(end - 1)}`
    }, source)
}
