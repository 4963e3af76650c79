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
  /** The UTF-16 units of all its texts, and some for the tag and the length of each text in a list. */
  readonly textLength: (request: Request) => number
  /** About how many bytes the lists and texts of its response have. */
  readonly responseBytes: (response: Response) => number
}

/** An operation without texts, whose response is small. */
const SMALL = { nameCount: () => 0, textLength: () => 0, responseBytes: () => 0 } as const
const INTERVENTION = {
  ...SMALL,
  textLength: ({ name, note }: { readonly name: string; readonly note: string }) => name.length + note.length,
} as const

/** What clients and the gateway know about each operation. A new one does not compile without its row. */
export const OPERATIONS: {
  readonly [N in OperationName]: OperationTraits<OperationRequests[N], OperationResponses[N]>
} = {
  acquire: {
    field: 3,
    purpose: 'takes',
    nameCount: ({ names }) => names.length,
    textLength: ({ names, label, data, owner, fingerprint, traceParent }) =>
      lengthOfList(names) +
      label.length +
      data.length +
      owner.length +
      fingerprint.length +
      traceParent.length,
    responseBytes: ({ permitNumbers, storedResult }) =>
      8 * permitNumbers.length + (storedResult?.data.length ?? 0),
  },
  release: { field: 4, purpose: 'keeps', ...SMALL, textLength: ({ result }) => result.length },
  cancel: { field: 5, purpose: 'keeps', ...SMALL },
  keepAlive: { field: 6, purpose: 'keeps', ...SMALL },
  closeSession: { field: 7, purpose: 'keeps', ...SMALL },
  update: { field: 8, purpose: 'takes', ...SMALL, textLength: ({ data }) => data.length },
  downgrade: { field: 9, purpose: 'takes', ...SMALL },
  forceRelease: { field: 10, purpose: 'takes', ...INTERVENTION },
  requestRelease: { field: 11, purpose: 'takes', ...INTERVENTION },
  suspend: { field: 12, purpose: 'takes', ...INTERVENTION },
  resume: { field: 13, purpose: 'takes', ...INTERVENTION },
  acquireAny: {
    field: 14,
    purpose: 'takes',
    nameCount: ({ names }) => names.length,
    textLength: ({ names, label, owner, traceParent }) =>
      lengthOfList(names) + label.length + owner.length + traceParent.length,
    responseBytes: ({ grants }) => 16 * grants.length,
  },
  resize: { field: 15, purpose: 'takes', ...SMALL, textLength: ({ name }) => name.length },
}

/** The functions of the result take only the value of this request or response. */
export function operationTraitsOf({
  $case,
}: Operation | OperationResponse): OperationTraits<Operation['value'], OperationResponse['value']> {
  return OPERATIONS[$case] as OperationTraits<Operation['value'], OperationResponse['value']>
}

function lengthOfList(texts: readonly string[]): number {
  return texts.reduce((length, text) => length + 3 + text.length, 0)
}
