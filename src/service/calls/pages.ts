import type { ViewPage } from '../../machine/inspection/views.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** Items and the names of their claims together: a page with this many takes some milliseconds. */
const ITEMS_MAX = 1_000
const PAGE_SIZE_DEFAULT = 100

/**
 * The response with as much of the page as fits a message, and at least one item, encoded. Each item is encoded once, as a response that has
 * nothing else: one after the other they are the encoding of the response that has them all. `itemsIn`: how many more items one counts as. Names that
 * the caller may not see take no bytes, but their permission is checked.
 */
export function encodedPage<View>(
  page: ViewPage<View>,
  encode: (views: readonly View[], more: boolean) => Uint8Array,
  itemsIn: (view: View) => number,
): Buffer {
  const parts: Uint8Array[] = []
  let bytes = 0
  let shown = 0
  for (const view of page.views) {
    shown += 1 + itemsIn(view)
    if (parts.length > 0 && shown > ITEMS_MAX) return joined(parts, encode([], true))
    const part = encode([view], false)
    bytes += part.length
    if (parts.length > 0 && bytes > NODE_LIMITS.pageBytesMax) return joined(parts, encode([], true))
    parts.push(part)
  }
  return joined(parts, encode([], page.more))
}

function joined(parts: readonly Uint8Array[], last: Uint8Array): Buffer {
  return Buffer.concat([...parts, last])
}

export function pageSizeOf({ pageSize }: { readonly pageSize: number }): number {
  return pageSize === 0 ? PAGE_SIZE_DEFAULT : pageSize
}
