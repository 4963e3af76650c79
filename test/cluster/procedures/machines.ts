import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { MAIN } from '../../support/harness/cli.js'
import { Program } from '../../support/harness/program.js'

const COMMAND_MS_MAX = 120_000
const DIRECTORIES = ['etc/default', 'etc/systemd/system', 'var/lib/lockkeeper']

/**
 * Replaces the programs that reach other machines or need root. test/packaging has the tests of the real package and unit.
 * A failure in the middle of `a && b` or of a loop does not end a script, so failures are also noted in a file.
 */
const PRELUDE = `
set -eo pipefail
failed() { [[ $* == *'lockkeeper health'* ]] || echo "$*" >>"$MACHINES/failures"; return 1; }
lockkeeper() { "$NODE" "$MAIN" "$@" || failed lockkeeper "$@"; }
ssh() { (cd "$MACHINES/$1" && unset LOCKKEEPER_ADDRESSES LOCKKEEPER_TLS && eval "\${*:2}") || failed ssh "$@"; }
scp() { local paths=("\${@/#node-/$MACHINES/node-}"); cp "\${paths[@]/://}" || failed scp "$@"; }
npm() { if [[ $1 == root ]]; then echo "$MACHINES/packages"; else [[ -f $3 ]]; fi; }
id() { false; }
useradd() { true; }
chown() { [[ -e $3 ]]; }
systemctl() {
  local reply
  { echo "\${PWD##*/} $*" >&3; read -r reply <&3; } 3<>"/dev/tcp/127.0.0.1/$SYSTEMD_PORT"
  [[ $reply == done ]] || { echo "$reply" >&2; false; }
}
if [[ -f cluster.sh ]]; then source cluster.sh; fi`

/**
 * The workstation and the machines of the manual, on this machine. Each is a directory, in which absolute paths become
 * relative ones, and has an address of the loopback network. The nodes are real processes, started as the systemd unit says.
 */
export class Machines implements AsyncDisposable {
  readonly #root = mkdtempSync(join(tmpdir(), 'lockkeeper-machines-'))
  /** The ports are those of the manual, so each run has addresses of its own. */
  readonly #network = `127.${randomInt(1, 255)}.`
  readonly #systemd = createServer((socket) => this.#serve(socket))
  readonly #nodes = new Map<string, Program>()
  readonly workstation = join(this.#root, 'workstation')

  static async start(): Promise<Machines> {
    const machines = new Machines()
    await once(machines.#systemd.listen(0, '127.0.0.1'), 'listening')
    return machines
  }

  private constructor() {
    for (const directory of ['workstation', 'packages']) mkdirSync(join(this.#root, directory))
    symlinkSync(resolve('.'), join(this.#root, 'packages/lockkeeper'))
    for (const id of [1, 2, 3, 4, 5])
      for (const directory of DIRECTORIES)
        mkdirSync(join(this.#root, `node-${id}`, directory), { recursive: true })
    this.save('lockkeeper.tgz', '')
  }

  get runningNodes(): number {
    return this.#nodes.size
  }

  /** Saves a file of the manual on the workstation. */
  save(name: string, text: string): void {
    writeFileSync(join(this.workstation, name), this.#localised(text))
  }

  /** Runs commands of the manual in a new shell on the workstation, and resolves with their stdout. Rejects if any of them fails. */
  async run(commands: string): Promise<string> {
    const { port } = this.#systemd.address() as AddressInfo
    const env = { MACHINES: this.#root, NODE: process.execPath, MAIN, SYSTEMD_PORT: `${port}` }
    const script = `${PRELUDE}\n${this.#localised(commands)}`
    await using shell = new Program('bash', ['-c', script], { env, cwd: this.workstation })
    const { code, stdout, stderr } = await shell.ended(COMMAND_MS_MAX)
    const failures = this.#read('failures')
    assert.ok(code === 0 && failures === '', `${commands}\nfailed: ${failures}${stdout}${stderr}`)
    return stdout.trimEnd()
  }

  /** Kills the node of a machine, and erases its disk. */
  async loseDisk(id: number): Promise<void> {
    await this.#nodes.get(`node-${id}`)![Symbol.asyncDispose]()
    this.#nodes.delete(`node-${id}`)
    const data = join(this.#root, `node-${id}/var/lib/lockkeeper`)
    rmSync(data, { recursive: true })
    mkdirSync(data)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#systemd.close()
    for (const node of this.#nodes.values()) await node[Symbol.asyncDispose]()
    rmSync(this.#root, { recursive: true, force: true })
  }

  #localised(text: string): string {
    return text.replace(/(?<=^|[\s=>:"'])\/(?=[a-z]+\/)/g, '').replace(/\b10\.0\.(?=\d+\.\d)/g, this.#network)
  }

  #read(...path: string[]): string {
    const file = join(this.#root, ...path)
    return existsSync(file) ? readFileSync(file, 'utf8') : ''
  }

  /** Performs one call of `systemctl`, which sends a line with its machine and its arguments. */
  async #serve(socket: Socket): Promise<void> {
    socket.on('error', () => socket.destroy())
    const [line] = await once(createInterface(socket), 'line')
    const [machine, ...words] = line.split(' ')
    const [verb, id] = words.join(' ').split(' lockkeeper@')
    try {
      assert.match(verb, /^(daemon-reload|start|stop|restart|enable --now|disable --now)$/)
      if (/stop|restart|disable/.test(verb)) await this.#stopNode(machine)
      if (/start|enable/.test(verb)) await this.#startNode(machine, id)
      socket.end('done\n')
    } catch (error) {
      socket.end(`${JSON.stringify(String(error))}\n`)
    }
  }

  async #startNode(machine: string, id: string): Promise<void> {
    if (this.#nodes.has(machine)) return
    const unit = this.#read(machine, 'etc/systemd/system/lockkeeper@.service')
    const [, args] = /^ExecStart=lockkeeper (.*)/m.exec(this.#localised(unit))!
    const [, file] = /^EnvironmentFile=-(.*)/m.exec(unit)!
    const settings = this.#read(machine, file!).matchAll(/^(\w+)=(.*)/gm)
    const node = new Program(process.execPath, [MAIN, ...args!.replace('%i', id).split(' ')], {
      env: Object.fromEntries([...settings].map(([, name, value]) => [name, value])),
      cwd: join(this.#root, machine),
    })
    this.#nodes.set(machine, node)
    await node.line(/\bready\b/)
  }

  async #stopNode(machine: string): Promise<void> {
    const node = this.#nodes.get(machine)
    if (node === undefined) return
    node.signal('SIGTERM')
    const { code, stderr } = await node.ended()
    this.#nodes.delete(machine)
    assert.equal(code, 0, stderr)
  }
}
