import assert from 'node:assert/strict'
import { it } from 'node:test'
import { splitFrame } from '../../../src/gateway/admission/attach-frames.js'
import { AttachRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { helloOf, KEEP_ALIVE } from '../service/raw-stream.js'

it('forwards a hello and a renewal in one piece, so that no welcome can come between them', () => {
  const requests = [{ slot: 1, seq: 1, operation: KEEP_ALIVE }]
  const frame = AttachRequest.encode({ ...helloOf({ id: 0, key: 1 }), requests }).finish()
  const pieces: Uint8Array[] = []
  splitFrame(frame, { refusesTakes: false, awaitsWelcome: true, forward: (_, piece) => pieces.push(piece) })
  assert.deepEqual(pieces, [frame])
})
