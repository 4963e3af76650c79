import assert from 'node:assert/strict'
import { it } from 'node:test'
import {
  FRAME,
  frame,
  initialWindow,
  WINDOW_BYTES_MAX,
  windowUpdate,
} from '../../../scripts/attack/raw-http2.js'
import { FrameScanner, FULL_PIECE } from '../../../src/platform/port/frame-scanner.js'
import { OVERFLOWING_STREAMS_MAX } from '../../../src/platform/port/window-scanner.js'

const PREFACE = Buffer.alloc(24)
const GIB = 2 ** 30
const RESERVED_BIT = 2 ** 31

const updates = (streams: number, bytes: number): Buffer[] =>
  Array.from({ length: streams }, (_, k) => windowUpdate(2 * k + 1, bytes))
const tooMany = updates(OVERFLOWING_STREAMS_MAX + 1, GIB)
/** SETTINGS_MAX_HEADER_LIST_SIZE, with the greatest value. */
const OTHER_SETTING = Buffer.from([0, 6, 0x7f, 0xff, 0xff, 0xff])

const CASES: readonly (readonly [what: string, frames: readonly Buffer[], isAbuse: boolean])[] = [
  ['the largest window, set first', [initialWindow(WINDOW_BYTES_MAX), ...tooMany], false],
  [
    'a change after updates of the connection',
    [windowUpdate(0, GIB), initialWindow(WINDOW_BYTES_MAX)],
    false,
  ],
  ['a window of 16 MiB after 33 GiB', [...tooMany, initialWindow(2 ** 24)], false],
  ['a window that is not raised', [initialWindow(WINDOW_BYTES_MAX), ...tooMany, initialWindow(GIB)], false],
  ['another setting', [...tooMany, frame(FRAME.settings, 0, 0, OTHER_SETTING)], false],
  ['the reserved bit of increments', [...updates(100, RESERVED_BIT + 1), initialWindow(GIB)], false],
  ['large increments', [...tooMany, initialWindow(GIB)], true],
  ['small increments', [...updates(100, 1), initialWindow(WINDOW_BYTES_MAX)], true],
  [
    'a window behind another setting',
    [...tooMany, frame(FRAME.settings, 0, 0, Buffer.concat([OTHER_SETTING, initialWindow(GIB).subarray(9)]))],
    true,
  ],
]

for (const [what, frames, isAbuse] of CASES)
  it(`windows ${isAbuse ? 'may' : "can't"} overflow with ${what}`, () => {
    for (const readBytes of [1, 5, 4_096]) {
      const scanner = new FrameScanner()
      let rest: Buffer = Buffer.concat([PREFACE, ...frames])
      while (rest.length > 0 && scanner.abuse === undefined) {
        scanner.beginPiece(FULL_PIECE)
        rest = rest.subarray(scanner.nextPart(rest.subarray(0, readBytes)).length)
      }
      assert.equal(scanner.abuse !== undefined, isAbuse)
    }
  })
