/** The requests that change something, as an Attach stream carries them, and what is replied. */

import type { NumberedReply, NumberedRequest } from './lockkeeper/v1/lockkeeper.js'

export type Operation = NonNullable<NumberedRequest['operation']>
export type OperationResult = NonNullable<NumberedReply['result']>
/** The reply to an operation that is not refused. */
export type OperationResponse = Exclude<OperationResult, { $case: 'refusal' }>

export type OperationName = Operation['$case']
export type OperationRequests = { readonly [O in Operation as O['$case']]: O['value'] }
export type OperationResponses = { readonly [R in OperationResponse as R['$case']]: R['value'] }

/**
 * A call *keeps* if it renews, extends, releases or cancels, or is a read that a holder needs for that. Every other call
 * *takes*. A lock expires without renewals, and a release makes room, so limits on calls spare those that keep.
 */
export type CallPurpose = 'keeps' | 'takes'

interface OperationTraits<Request, Response> {
  /** Its field number in `NumberedRequest`. */
  readonly field: number
  readonly purpose: CallPurpose
  /** The number of names that it claims. */
  readonly nameCount: (request: Request) => number
  /** About how many bytes the lists and texts of its response have. */
  readonly responseBytes: (response: Response) => number
}

/** An operation that claims no names, and whose response is small. */
const SMALL = { nameCount: () => 0, responseBytes: () => 0 } as const

/** What clients and the gateway know about each operation. A new one does not compile without its row. */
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

/** The functions of the result take only the value of this request or response. */
export function operationTraitsOf({
  $case,
}: Operation | OperationResponse): OperationTraits<Operation['value'], OperationResponse['value']> {
  return OPERATIONS[$case] as OperationTraits<Operation['value'], OperationResponse['value']>
}

/** The UTF-16 units of all texts of a request, and some for the tag and the length of each text in a list. */
export function textLengthOf({ value }: Operation): number {
  let length = 0
  for (const key in value) {
    const field: unknown = value[key as keyof typeof value]
    if (typeof field === 'string') length += field.length
    else if (Array.isArray(field)) for (const text of field) length += 3 + String(text).length
  }
  return length
}
