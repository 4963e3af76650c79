const GLOBAL_OPTION = /^--(connect|tls|token-file)(=|$)/

/**
 * Returns the first word after the global options. It decides only which command is loaded; commander still
 * parses all words.
 */
export function commandName([first = '', ...rest]: readonly string[]): string {
  if (!GLOBAL_OPTION.test(first)) return first
  return commandName(first.includes('=') ? rest : rest.slice(1))
}
