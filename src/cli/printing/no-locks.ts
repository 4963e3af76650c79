import { printable } from './table.js'

/** Returns the text for an empty listing. `isPartial` means that some names are hidden from this client. */
export function noLocksText(prefix: string, isPartial: boolean): string {
  const beginning = prefix === '' ? '' : ` that begin with "${printable(prefix)}"`
  if (!isPartial) return `No locks${beginning} are in use.`
  return `This client may not read all names${beginning}, and sees none.`
}
