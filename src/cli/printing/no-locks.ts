import { printable } from './table.js'

/** For an empty listing. `isPartial`: it leaves out names that the client may not read. */
export function noLocksText(prefix: string, isPartial: boolean): string {
  const beginning = prefix === '' ? '' : ` that begin with "${printable(prefix)}"`
  if (!isPartial) return `No locks${beginning} are in use.`
  return `This client may not read all names${beginning}, and sees none.`
}
