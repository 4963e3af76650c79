import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Authority } from '../../../../src/cli/certificates/authority.js'

/** Authorities and certificates in a temporary directory. */
export class TestCertificates {
  readonly root: string
  readonly authority: Authority
  #count = 0

  private constructor(root: string, authority: Authority) {
    this.root = root
    this.authority = authority
  }

  static async create(): Promise<TestCertificates> {
    const root = await mkdtemp(join(tmpdir(), 'tls-'))
    return new TestCertificates(root, await Authority.create(join(root, 'authority'), 'test'))
  }

  /** Resolves with the directory of a new certificate, for this machine and for a client. */
  async issue(authority = this.authority, name = 'client', roles: readonly string[] = []): Promise<string> {
    const directory = join(this.root, `${++this.#count}`)
    const names = [{ type: 'ip', value: '127.0.0.1' }] as const
    await authority.issue(directory, { name, roles, names: [...names], isServer: true })
    return directory
  }

  /** Another one, which the first does not trust. */
  otherAuthority(): Promise<Authority> {
    return Authority.create(join(this.root, `authority-${++this.#count}`), 'other')
  }
}

/** For a stock gRPC client. It would send an IP address as the name of the server, which newer versions of Node.js refuse. */
export const AS_LOCALHOST = { 'grpc.ssl_target_name_override': 'localhost' }
