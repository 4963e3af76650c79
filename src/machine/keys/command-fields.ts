import { choice, data, flag, integer, optional, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'

export const KEY_STEP = struct('KeyStep', {
  doc: 'What a swap expects of one key, and does to it.',
  common: {
    name: [text(LIMITS.nameBytesMax, 1)],
    key: [text(LIMITS.queueKeyBytesMax), "A queue key, or '' for the raw key, which is the whole name."],
    seen: [
      integer(0, Number.MAX_SAFE_INTEGER),
      "The expected mod revision. 0 means that the key is absent, which for a raw key requires a free name. 1 means that a raw key's name is in use in another way.",
    ],
    action: [
      choice('compare', 'remove', 'put', 'succeed'),
      "`succeed` is a put that issues a new token, as does any put that changes a key's lease or user.",
    ],
  },
  rare: {
    value: [optional(data(LIMITS.dataBytesMax)), 'The new value, or undefined to keep the current one.'],
    isBinary: [flag, 'True if the value is encoded as base64.'],
    lease: [text(LIMITS.leaseIdBytesMax), "The id of the lease that the key ends with, or '' for none."],
    ttlMs: [
      optional(integer(0, LIMITS.longKeyTtlMsMax)),
      'The TTL, or 0 for no expiry. If neither this nor `lease` is set, the key keeps its lifetime.',
    ],
  },
})
