import {
  CheckAccessRequest,
  CheckAccessResponse,
  CloseSessionRequest,
  CloseSessionResponse,
  ForceReleaseRequest,
  ForceReleaseResponse,
  GetNameRequest,
  GetNameResponse,
  GetStatusRequest,
  GetStatusResponse,
  ListNamesRequest,
  ListNamesResponse,
  ListSchedulesRequest,
  ListSchedulesResponse,
  ListSessionsRequest,
  ListSessionsResponse,
  OpenSessionRequest,
  OpenSessionResponse,
  RequestReleaseRequest,
  RequestReleaseResponse,
  ResumeRequest,
  ResumeResponse,
  RunScheduleRequest,
  RunScheduleResponse,
  SuspendRequest,
  SuspendResponse,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

interface Codec<Message> {
  encode(message: Message): { finish(): Uint8Array }
  decode(bytes: Uint8Array): Message
}

/** A unary RPC of the Lockkeeper API, with its codecs. */
export interface PageCall<Request, Response> {
  readonly name: string
  readonly request: Codec<Request>
  readonly response: Codec<Response>
}

const call = <Request, Response>(
  name: string,
  request: Codec<Request>,
  response: Codec<Response>,
): PageCall<Request, Response> => ({ name, request, response })

export const CALLS = {
  getStatus: call('GetStatus', GetStatusRequest, GetStatusResponse),
  getName: call('GetName', GetNameRequest, GetNameResponse),
  listNames: call('ListNames', ListNamesRequest, ListNamesResponse),
  listSessions: call('ListSessions', ListSessionsRequest, ListSessionsResponse),
  listSchedules: call('ListSchedules', ListSchedulesRequest, ListSchedulesResponse),
  checkAccess: call('CheckAccess', CheckAccessRequest, CheckAccessResponse),
  openSession: call('OpenSession', OpenSessionRequest, OpenSessionResponse),
  closeSession: call('CloseSession', CloseSessionRequest, CloseSessionResponse),
  requestRelease: call('RequestRelease', RequestReleaseRequest, RequestReleaseResponse),
  forceRelease: call('ForceRelease', ForceReleaseRequest, ForceReleaseResponse),
  suspend: call('Suspend', SuspendRequest, SuspendResponse),
  resume: call('Resume', ResumeRequest, ResumeResponse),
  runSchedule: call('RunSchedule', RunScheduleRequest, RunScheduleResponse),
} as const
