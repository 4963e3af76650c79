/** Messages of the contract with default values, for tests that are about something else. */

import * as wire from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../../src/protocol/operations.js'

const NOTHING = new Uint8Array()
const REQUESTS = {
  acquire: wire.AcquireRequest,
  acquireAny: wire.AcquireAnyRequest,
  resize: wire.ResizeRequest,
  release: wire.ReleaseRequest,
  cancel: wire.CancelRequest,
  keepAlive: wire.KeepAliveRequest,
  closeSession: wire.CloseSessionRequest,
  update: wire.UpdateRequest,
  downgrade: wire.DowngradeRequest,
  forceRelease: wire.ForceReleaseRequest,
  requestRelease: wire.RequestReleaseRequest,
  suspend: wire.SuspendRequest,
  resume: wire.ResumeRequest,
  finish: wire.FinishRequest,
  settle: wire.SettleRequest,
  runSchedule: wire.RunScheduleRequest,
  forgetSchedule: wire.ForgetScheduleRequest,
} as const

/** An exclusive claim that waits as long as the session is open. */
export const PLAIN_CLAIM = wire.AcquireRequest.decode(NOTHING)
export const PLAIN_RELEASE = wire.ReleaseRequest.decode(NOTHING)
export const PLAIN_FINISH = wire.FinishRequest.decode(NOTHING)
/** A claim that waits. */
export const PLAIN_CLAIM_STATE = wire.ClaimState.decode(NOTHING)
/** A name that nobody uses. */
export const PLAIN_NAME_STATE = wire.NameState.decode(NOTHING)

/** An operation of an Attach stream. */
export function operation<N extends Operation['$case']>(
  name: N,
  fields: Partial<Extract<Operation, { $case: N }>['value']> = {},
): Operation {
  return { $case: name, value: { ...REQUESTS[name].decode(NOTHING), ...fields } } as Operation
}

/** Waits for this long; 0: not at all; undefined: as long as the session is open. */
export function waiting(waitMs: number | undefined): Pick<wire.AcquireRequest, 'waitMs' | 'ifAvailable'> {
  return { waitMs: waitMs ?? 0, ifAvailable: waitMs === 0 }
}
