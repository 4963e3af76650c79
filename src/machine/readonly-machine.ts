import type { PagedMap } from '../collections/paged-map.js'
import type { SessionId, Token } from './commands/command.js'
import type { Machine } from './machine.js'
import type { Claim } from './names/queues.js'
import type { RequestSlot, Session } from './sessions/sessions.js'

/**
 * The read-only interface of the machine. The objects that it returns are live, and change as entries are
 * applied.
 */
export interface ReadonlyMachine
  extends Pick<
    Machine,
    | 'at'
    | 'checkRoleOrSession'
    | 'digest'
    | 'hashSeed'
    | 'hasWorkLeft'
    | 'heldBytes'
    | 'level'
    | 'levelMax'
    | 'membersRevision'
    | 'nextDeadline'
    | 'revision'
    | 'rules'
    | 'scheduleReading'
    | 'workMax'
    | 'doneKeys'
    | 'hasLeftovers'
    | 'listClaims'
    | 'listSessions'
    | 'name'
    | 'names'
    | 'reasons'
    | 'session'
  > {
  readonly sessions: ReadonlySessions
  readonly claims: ReadonlyClaims
  readonly schedules: Pick<Machine['schedules'], 'get' | 'names' | 'size' | 'values'> & {
    readonly clock: Pick<Machine['schedules']['clock'], 'isSetIn' | 'momentAt'>
  }
  readonly keys: Omit<Machine['keys'], 'claimOf'>
  readonly members: Readonly<Pick<Machine['members'], 'all' | 'get' | 'revision'>>
  readonly disks: Readonly<Pick<Machine['disks'], 'all' | 'revision'>>
  readonly access: Readonly<Pick<Machine['access'], 'policy' | 'revision' | 'rules'>>
  readonly revocations: Readonly<Pick<Machine['revocations'], 'all' | 'has' | 'revision'>>
  readonly resultQuota: Pick<Machine['resultQuota'], 'count' | 'heldBytes' | 'quotaBytes' | 'usedBytes'>
  readonly interventions: Pick<Machine['interventions'], 'all' | 'of'>
  readonly nameAttributes: { readonly counts: Readonly<Machine['nameAttributes']['counts']> }
  readonly founding: Readonly<Pick<Machine['founding'], 'earliestMs' | 'id' | 'isAwaited' | 'awaitedAfter'>>
}

export interface CheckpointSource extends ReadonlyMachine, Pick<Machine, 'beginCheckpoint'> {
  readonly dirtyRecords: Pick<Machine['dirtyRecords'], 'overtaken' | 'take' | 'untaken'>
}

interface ReadonlySessions {
  readonly size: number
  readonly openCount: number
  readonly renewalLoad: number
  readonly usages: Pick<Machine['sessions']['usages'], 'get' | 'values'>
  readonly promisedBytes: number
  get(id: SessionId): ReadonlySession | undefined
  withKey(key: number): ReadonlySession | undefined
  withLease(lease: string): ReadonlySession | undefined
  listed(first: SessionId): Iterable<ReadonlySession>
}

export interface ReadonlySession
  extends Readonly<
    Pick<Session, 'ended' | 'id' | 'key' | 'label' | 'losses' | 'openedAt' | 'principal' | 'ttlMs' | 'use'>
  > {
  readonly expiry: Readonly<Pick<Session['expiry'], 'at'>>
  readonly slots: Pick<PagedMap<Readonly<RequestSlot>>, 'get' | 'size'>
  readonly claims: Pick<Session['claims'], 'heldCount' | 'size'>
}

interface ReadonlyClaims {
  readonly size: number
  readonly waits: { readonly count: number; readonly oldestSince: number | undefined }
  readonly lockWaits: ReadonlyClaims['waits']
  readonly nextId: number
  readonly heldCount: number
  readonly nextToken: Token
  readonly minHolds: Pick<Machine['claims']['minHolds'], 'nextEndAfter'>
  readonly queues: {
    readonly size: number
    readonly names: { from(first: string): Iterable<string> }
    get(name: string): ReadonlyQueue | undefined
  }
  get(id: number): ReadonlyClaim | undefined
  withToken(token: Token): ReadonlyClaim | undefined
}

interface ReadonlyQueue {
  readonly waiting: ReadonlyClaimList
  readonly granted: ReadonlyClaimList
  readonly cooldown: object | undefined
  readonly suspension: object | undefined
  readonly storedResult: { readonly data: string; readonly token: Token; readonly run: number } | undefined
}

interface ReadonlyClaimList {
  readonly count: number
  readonly first: { readonly claim: ReadonlyClaim } | undefined
  readonly last: { readonly claim: ReadonlyClaim } | undefined
}

type ReadonlyClaim = Readonly<
  Pick<Claim, 'data' | 'id' | 'keyed' | 'since' | 'mode' | 'names' | 'options' | 'session' | 'token' | 'work'>
>
