import type { ViewPage } from '../../machine/inspection/views.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/**
 * The most items in a page, where a large entry counts as several. A full page takes a few milliseconds to
 * make.
 */
const ITEMS_MAX = 1_000
const PAGE_SIZE_DEFAULT = 100

/**
 * Encodes as much of the page as fits into a message, and at least one entry. Each entry is encoded as a
 * response of its own, and protobuf merges the concatenated parts. `itemsIn` returns how many extra items an
 * entry counts as against `ITEMS_MAX`.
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
