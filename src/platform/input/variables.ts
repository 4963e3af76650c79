import { InputError } from './input-error.js'

/**
 * Matches a variable reference. Without braces the name must be uppercase, so most dollar signs in ordinary
 * text are left alone.
 */
const VARIABLE = /\$(\$?)(\{[^}]*\}?|\([A-Z_][A-Z\d_]*\)|[A-Z_][A-Z\d_]*(?![a-z\w]))/g
const BRACED = /^\{([A-Za-z_]\w*)(?::-([^$]*))?\}$/

/**
 * Expands `${NAME}`, `${NAME:-default}`, `$NAME` and `$(NAME)` from the environment. A doubled `$` escapes a
 * reference. Throws an `InputError` if a variable is unset or empty, because `${DATA}/1` must not become
 * `/1`.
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

/** The inverse of `expandVariables`. */
export function escapeVariables(text: string): string {
  return text.replace(VARIABLE, (reference) => `$${reference}`)
}
