import { InputError } from './input-error.js'

/** A name without braces must be in capitals, so that most dollar signs in ordinary text stay as they are. */
const VARIABLE = /\$(\$?)(\{[^}]*\}?|\([A-Z_][A-Z\d_]*\)|[A-Z_][A-Z\d_]*(?![a-z\w]))/g
const BRACED = /^\{([A-Za-z_]\w*)(?::-([^$]*))?\}$/

/**
 * Replaces `${NAME}`, `${NAME:-default}`, `$NAME` and `$(NAME)` by environment variables. A second `$` in front keeps the
 * text as it is. Throws an `InputError` if a variable is not set or is empty: `${DATA}/1` must not become `/1`.
 */
export function expandVariables(text: string): string {
  return text.replace(VARIABLE, (_, escaped: string, reference: string) => {
    if (escaped !== '') return `$${reference}`
    const [, name, fallback] = (reference.startsWith('{') ? BRACED : /(\w+)/).exec(reference) ?? []
    if (name === undefined)
      throw new InputError(`$${reference} is not a variable; write $\{NAME} or $\{NAME:-default}`)
    const value = process.env[name]?.trim() || fallback
    if (value !== undefined) return value
    const state = name in process.env ? 'empty' : 'not set'
    throw new InputError(
      `the environment variable ${name} is ${state}; set it, or write $$ for a dollar sign`,
    )
  })
}

/** Returns what `expandVariables` turns into this text. */
export function escapeVariables(text: string): string {
  return text.replace(VARIABLE, (reference) => `$${reference}`)
}
