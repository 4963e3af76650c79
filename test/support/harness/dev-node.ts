import { Cli } from './cli.js'

const READY = /ready: clients at (?<clients>\S+), peers at \S+, admin at (?<admin>\S+), data in (?<data>.+)/

/** `lockkeeper dev` on free ports. */
export class DevNode extends Cli {
  constructor(env: NodeJS.ProcessEnv = {}) {
    super(['dev', '--port', '0', '--temporary'], env)
  }

  async ready(): Promise<Record<'clients' | 'admin' | 'data', string>> {
    const { text } = await this.line(READY)
    return READY.exec(text)!.groups as Record<'clients' | 'admin' | 'data', string>
  }

  /** In order, so that it deletes its data. */
  override async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGTERM')
    await this.ended()
  }
}
