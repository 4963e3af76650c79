import { unquoted } from './text.js'

const SIZE = /^(\d+(?:\.\d+)?)\s*(?:([kmgt])i?b?|b|bytes?)$/

/**
 * Reads a size with a unit, in bytes. 'M', 'Mi' and 'MB' all mean MiB. Returns undefined for anything else.
 */
export function parseSize(text: string): number | undefined {
  const [, amount, prefix = 'b'] = SIZE.exec(unquoted(text).toLowerCase()) ?? []
  return amount === undefined ? undefined : Math.round(Number(amount) * 1024 ** 'bkmgt'.indexOf(prefix))
}
