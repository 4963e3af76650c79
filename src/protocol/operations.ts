/** The requests that change state and their replies, as an `Attach` stream carries them. */

import type { NumberedReply, NumberedRequest } from './lockkeeper/v1/lockkeeper.js'

export type Operation = NonNullable<NumberedRequest['operation']>
export type OperationResult = NonNullable<NumberedReply['result']>
export type OperationResponse = Exclude<OperationResult, { $case: 'refusal' }>

export type OperationName = Operation['$case']
export type OperationRequests = { readonly [O in Operation as O['$case']]: O['value'] }
export type OperationResponses = { readonly [R in OperationResponse as R['$case']]: R['value'] }

/**
 * A call *keeps* if it renews, releases, cancels or finishes, or is a read that a holder needs for that. So
 * do health checks and metrics. Other calls *take*. Load shedding spares calls that keep, because locks
 * expire without renewals, and releases free resources.
 */
export type CallPurpose = 'keeps' | 'takes'

interface OperationTraits<Request, Response> {
  /** The operation's field number in `NumberedRequest`. */
  readonly field: number
  readonly purpose: CallPurpose
  readonly nameCount: (request: Request) => number
  /** Estimates the size of the response's lists and strings. */
  readonly responseBytes: (response: Response) => number
}

/** An operation that claims no names, and whose response is small. */
const SMALL = { nameCount: () => 0, responseBytes: () => 0 } as const

/**
 * The traits of each operation, for clients and the gateway. The type forces every new operation to have a
 * row.
 */
export const OPERATIONS: {
  readonly [N in OperationName]: OperationTraits<OperationRequests[N], OperationResponses[N]>
} = {
  acquire: {
    field: 3,
    purpose: 'takes',
    nameCount: ({ names }) => names.length,
    responseBytes: ({ permitNumbers, storedResult, report }) =>
      8 * permitNumbers.length + (storedResult?.data.length ?? report?.message.length ?? 0),
  },
  release: { field: 4, purpose: 'keeps', ...SMALL },
  cancel: { field: 5, purpose: 'keeps', ...SMALL },
  keepAlive: { field: 6, purpose: 'keeps', ...SMALL },
  closeSession: { field: 7, purpose: 'keeps', ...SMALL },
  update: { field: 8, purpose: 'takes', ...SMALL },
  downgrade: { field: 9, purpose: 'takes', ...SMALL },
  forceRelease: { field: 10, purpose: 'takes', ...SMALL },
  requestRelease: { field: 11, purpose: 'takes', ...SMALL },
  suspend: { field: 12, purpose: 'takes', ...SMALL },
  resume: { field: 13, purpose: 'takes', ...SMALL },
  acquireAny: {
    field: 14,
    purpose: 'takes',
    nameCount: ({ names }) => names.length,
    responseBytes: ({ grants }) => 16 * grants.length,
  },
  resize: { field: 15, purpose: 'takes', ...SMALL },
  finish: { field: 16, purpose: 'keeps', ...SMALL },
  settle: { field: 17, purpose: 'takes', ...SMALL },
  runSchedule: { field: 18, purpose: 'takes', ...SMALL },
  forgetSchedule: { field: 19, purpose: 'takes', ...SMALL },
}

/**
 * Returns the operation's traits. The types do not check that their functions get a value of this same
 * operation, so the caller must.
 */
export function operationTraitsOf({
  $case,
}: Operation | OperationResponse): OperationTraits<Operation['value'], OperationResponse['value']> {
  return OPERATIONS[$case] as OperationTraits<Operation['value'], OperationResponse['value']>
}

/**
 * Returns the total length of a request's strings in UTF-16 units, plus an allowance for the framing of each
 * list element.
 */
export function textLengthOf({ value }: Operation): number {
  let length = 0
  for (const key in value) {
    const field: unknown = value[key as keyof typeof value]
    if (typeof field === 'string') length += field.length
    else if (Array.isArray(field)) for (const text of field) length += 3 + String(text).length
  }
  return length
}
