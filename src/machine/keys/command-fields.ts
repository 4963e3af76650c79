import { choice, data, flag, integer, optional, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'

export const KEY_STEP = struct('KeyStep', {
  doc: 'What a swap expects of one key, and does to it.',
  common: {
    name: [text(LIMITS.nameBytesMax, 1)],
    key: [text(LIMITS.queueKeyBytesMax), "'': the raw key, which is the whole name. Otherwise a queue key."],
    seen: [
      integer(0, Number.MAX_SAFE_INTEGER),
      'The mod revision that the key must have. 0: it is absent, and the name of a raw key is free. 1: the name of a raw key is in use in another way.',
    ],
    action: [
      choice('compare', 'remove', 'put', 'succeed'),
      '`succeed` is a put with a new claim, and so a new token. So is a put that changes the lease or the user of a key.',
    ],
  },
  rare: {
    value: [optional(data(LIMITS.dataBytesMax)), 'The data of the claim. Undefined: it stays.'],
    isBinary: [flag, 'The value is base64.'],
    lease: [text(LIMITS.leaseIdBytesMax), "The id of the lease that the key ends with; '': none."],
    ttlMs: [
      optional(integer(0, LIMITS.longKeyTtlMsMax)),
      'The key ends this long from now; 0: never. Undefined without a lease: its lease or its expiry stays.',
    ],
  },
})
