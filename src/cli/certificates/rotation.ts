/**
 * Replaces both authorities (of nodes and of clients) in three steps. Processes whose files are one step
 * apart can still connect. Each step checks all directories before it changes any, and can be repeated after
 * an interruption.
 *
 * Directory names record the progress. `trust` creates `….next`. `issue` renames the old authority to
 * `….previous` and moves the new one into its place. `retire` deletes `….previous`.
 */
import type { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { CREDENTIAL_FILES, pemOf } from '../../platform/tls/credential-files.js'
import { CliError, EXIT } from '../exit-codes.js'
import { Authority } from './authority.js'
import { AUTHORITY_OF, withoutOverwriting } from './certificates.js'
import { readCertificates, replaceFiles } from './credential-directory.js'

export type RotationStep = 'trust' | 'issue' | 'retire'

/** The credentials directory of a node or a client. */
interface Holding {
  readonly directory: string
  /** Undefined if the client has only a token. */
  readonly certificate: X509Certificate | undefined
}

interface Rotation {
  readonly directory: string
  readonly old: Authority
  /** The new authority, or undefined before the first step. */
  readonly successor: Authority | undefined
  readonly isIssuing: boolean
  /** The directories that trust the old or the new authority. */
  readonly holdings: readonly Holding[]
}

/**
 * Performs a step on all node and client directories below `root`, and on `others`. Resolves with their
 * paths, or rejects with a `CliError`.
 */
export function rotate(step: RotationStep, root: string, others: readonly string[] = []): Promise<string[]> {
  return withoutOverwriting(async () => {
    const directories = [...new Set([...directoriesIn(root), ...others.map((each) => resolve(each))])]
    const holdings = directories.map(holdingIn)
    const rotations = await Promise.all(
      Object.values(AUTHORITY_OF).map((name) => rotationOf(join(root, name), holdings)),
    )
    const foreign = holdings.find((each) => !rotations.some(({ holdings }) => holdings.includes(each)))
    if (foreign !== undefined)
      throw new CliError(
        EXIT.noInput,
        `${foreign.directory} does not trust an authority in ${root}: move it away, or check --directory`,
      )
    await STEPS[step](rotations)
    return directories
  })
}

const STEPS = { trust, issue, retire }

/**
 * Makes all directories trust the new authorities. After `issue`, it only updates directories that were left
 * out.
 */
async function trust(all: readonly Rotation[]): Promise<void> {
  const isLate = all.some(({ isIssuing }) => isIssuing)
  const rotations = isLate ? all.filter((each) => distrustingIn(each) !== undefined) : all
  if (rotations.length === 0) throw outOfOrder('the new authorities issue certificates already', 'retire')
  for (const { directory, old, successor, holdings } of rotations) {
    const { certificate } = successor ?? (await Authority.create(`${directory}.next`, old.name))
    for (const holding of holdings)
      if (!trusts(holding, certificate)) setAuthorities(holding, [...authoritiesOf(holding), certificate])
  }
}

async function issue(rotations: readonly Rotation[]): Promise<void> {
  for (const rotation of rotations) {
    if (rotation.successor === undefined) throw outOfOrder('there are no new authorities', 'trust')
    assertTrusted(rotation)
  }
  for (const { directory, old, successor, isIssuing, holdings } of rotations) {
    if (!isIssuing) renameSync(directory, `${directory}.previous`)
    if (!existsSync(directory)) renameSync(`${directory}.next`, directory)
    for (const holding of holdings) if (isOf(old, holding)) await successor!.reissue(holding.directory)
  }
}

async function retire(rotations: readonly Rotation[]): Promise<void> {
  const begun = rotations.filter(({ successor }) => successor !== undefined)
  if (begun.length === 0)
    throw new CliError(
      EXIT.conflict,
      'nothing was changed, because no authority is being replaced: either this step is done, or "lockkeeper certs rotate trust" must come first',
    )
  begun.forEach(assertTrusted)
  for (const { old, isIssuing, holdings } of begun) {
    if (!isIssuing) throw outOfOrder('the new authorities have issued nothing', 'issue')
    const behind = holdings.find((each) => isOf(old, each))
    if (behind !== undefined)
      throw outOfOrder(`${behind.directory} has a certificate of the old authority`, 'issue')
  }
  for (const { directory, old, holdings } of begun) {
    for (const holding of holdings)
      setAuthorities(
        holding,
        authoritiesOf(holding).filter(({ raw }) => !raw.equals(old.certificate.raw)),
      )
    rmSync(`${directory}.previous`, { recursive: true })
  }
}

function distrustingIn({ successor, holdings }: Rotation): Holding | undefined {
  return successor && holdings.find((each) => !trusts(each, successor.certificate))
}

function assertTrusted(rotation: Rotation): void {
  const behind = distrustingIn(rotation)
  if (behind !== undefined) throw outOfOrder(`${behind.directory} does not trust the new authority`, 'trust')
}

async function rotationOf(directory: string, all: readonly Holding[]): Promise<Rotation> {
  const isIssuing = existsSync(`${directory}.previous`)
  const old = await Authority.open(isIssuing ? `${directory}.previous` : directory)
  const newer = [`${directory}.next`, ...(isIssuing ? [directory] : [])].find(existsSync)
  const successor = newer === undefined ? undefined : await Authority.open(newer)
  const holdings = all.filter((each) =>
    [old, successor].some((authority) => authority !== undefined && trusts(each, authority.certificate)),
  )
  return { directory, old, successor, isIssuing, holdings }
}

function directoriesIn(root: string): string[] {
  const below = (directory: string): string[] =>
    existsSync(directory)
      ? readdirSync(directory, { withFileTypes: true })
          .filter((entry) => !entry.isFile())
          .map(({ name }) => resolve(directory, name))
      : []
  return [...below(join(root, 'nodes')).flatMap(below), ...below(join(root, 'clients'))]
}

function holdingIn(directory: string): Holding {
  const hasCertificate = existsSync(join(directory, CREDENTIAL_FILES.cert))
  const [certificate] = hasCertificate ? readCertificates(directory, CREDENTIAL_FILES.cert) : []
  return { directory, certificate }
}

function authoritiesOf({ directory }: Holding): X509Certificate[] {
  return readCertificates(directory, CREDENTIAL_FILES.ca)
}

function setAuthorities({ directory }: Holding, authorities: readonly X509Certificate[]): void {
  replaceFiles(directory, { [CREDENTIAL_FILES.ca]: pemOf(authorities) })
}

function trusts(holding: Holding, authority: X509Certificate): boolean {
  return authoritiesOf(holding).some(({ raw }) => raw.equals(authority.raw))
}

function isOf(authority: Authority, { certificate }: Holding): boolean {
  return certificate !== undefined && authority.hasIssued(certificate)
}

function outOfOrder(problem: string, step: RotationStep): CliError {
  return new CliError(
    EXIT.conflict,
    `nothing was changed, because ${problem}: run "lockkeeper certs rotate ${step}" first`,
  )
}
