import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import { until } from '../../unit/service/one-node.js'

/** PostgreSQL refuses to run as root. */
const NOBODY = 65_534
const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}
const HOST = '127.0.0.1'
const START_MS_MAX = 120_000
/** The full run installs MySQL's programs in this folder. The `mysqld` on the PATH can be MariaDB. */
export const MYSQL = resolve('node_modules/.cache/mysql/bin')
const GALERA = '/usr/lib/galera/libgalera_smm.so'

/** The program may be there, but in a directory that only root can read, or without its libraries. */
function missing(program: string, argument = '--version'): string | false {
  return spawnSync(program, [argument], user).status === 0 ? false : `needs ${program}`
}

export const NO_POSTGRES = missing('postgres') || missing('initdb')
export const NO_PGBOUNCER = NO_POSTGRES || missing('pgbouncer')
export const NO_MARIADB = missing('mariadbd')
export const NO_MYSQL = missing(join(MYSQL, 'mysqld'))
export const NO_GALERA = NO_MARIADB || (!existsSync(GALERA) && 'needs galera-4')
export const NO_REDIS = missing('redis-server')
export const NO_S3 = missing('weed', 'version')

export const S3_KEY = { accessKeyId: 'shop', secretAccessKey: 'secret' }

/** The file `s3.json` of SeaweedFS, in which `S3_KEY` is allowed this action. */
export function s3Identities(action: 'Admin' | 'Read'): string {
  const credentials = [{ accessKey: S3_KEY.accessKeyId, secretKey: S3_KEY.secretAccessKey }]
  const identities = [
    { name: 'anonymous', actions: ['Admin'] },
    { name: 'shop', credentials, actions: [action] },
  ]
  return JSON.stringify({ identities })
}

/** A real server with an empty database, in a directory of its own. */
export class DatabaseServer implements AsyncDisposable {
  readonly url: string
  /** Bypasses PgBouncer. */
  directUrl = ''
  readonly #directory = mkdtempSync(join(tmpdir(), 'lockkeeper-database-'))
  readonly #processes: { child: ChildProcess; signal: NodeJS.Signals; ended: Promise<unknown> }[] = []
  #output = ''
  #startAgain: ((extra: string[]) => Promise<void>) | undefined

  private constructor(url: (directory: string) => string) {
    this.url = url(this.#directory)
    if (user.uid !== undefined) chownSync(this.#directory, user.uid, user.gid)
  }

  /** Without a folder, the programs are those on the PATH. */
  static async postgres(folder = ''): Promise<DatabaseServer> {
    const [port] = await freePorts(1)
    const server = new DatabaseServer(() => `postgres://postgres@${HOST}:${port}/postgres`)
    await server.#startPostgres(port!, folder)
    return server
  }

  /** PostgreSQL behind PgBouncer, which changes the server connection with each transaction. */
  static async pgbouncer(): Promise<DatabaseServer> {
    const [port, backendPort] = await freePorts(2)
    const server = new DatabaseServer(() => `postgres://postgres@${HOST}:${port}/postgres`)
    await server.#startPostgres(backendPort!)
    server.directUrl = `postgres://postgres@${HOST}:${backendPort}/postgres`
    const lines = [
      ...['[databases]', `* = host=${HOST} port=${backendPort} user=postgres`, '[pgbouncer]'],
      ...[`listen_addr = ${HOST}`, `listen_port = ${port}`, 'unix_socket_dir =', 'auth_type = any'],
      ...['pool_mode = transaction', 'default_pool_size = 3', 'server_round_robin = 1'],
    ]
    const config = server.#write('pgbouncer.ini', lines.join('\n'))
    await server.#start('pgbouncer', [config], /process up/)
    return server
  }

  /** Procedures and users need the system tables, which take a while to create. */
  static mariadb({ hasSystemTables = false } = {}): Promise<DatabaseServer> {
    const options = ['--innodb-log-file-size=8M']
    if (!hasSystemTables) return DatabaseServer.#mysqlServer('mariadbd', [...options, '--skip-grant-tables'])
    const install = ['mariadb-install-db', '--auth-root-authentication-method=normal', '--skip-test-db']
    return DatabaseServer.#mysqlServer('mariadbd', options, install)
  }

  /** Two nodes of MariaDB with Galera, which both take writes. */
  static async galera(): Promise<DatabaseServer[]> {
    const first = await DatabaseServer.mariadb({ hasSystemTables: true })
    const second = await DatabaseServer.mariadb({ hasSystemTables: true })
    const addresses = await freeAddresses(6)
    try {
      // The second node begins with a copy of the first, so it needs only the transactions since then.
      await first.#joinGalera('', addresses.slice(0, 3), first)
      for (const node of [first, second]) await node.#stop('SIGTERM')
      second.#prepare('cp', ['-Rf', `${first.#directory}/.`, '.'])
      await first.#joinGalera('', addresses.slice(0, 3), first)
      await second.#joinGalera(addresses[0]!, addresses.slice(3), first)
      return [first, second]
    } catch (error) {
      for (const node of [first, second]) await node[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Without a peer, it founds the cluster. */
  async #joinGalera(
    peer: string,
    [group, increments, state]: string[],
    donor: DatabaseServer,
  ): Promise<void> {
    const options = `gmcast.listen_addr=tcp://${group};ist.recv_addr=${increments};ist.recv_bind=${HOST};gcache.size=16M;pc.recovery=false`
    chmodSync(this.#write('wsrep_sst_same', sameStateScript(join(donor.#directory, 'position'))), 0o755)
    await this.restart([
      ...['--binlog-format=ROW', '--innodb-autoinc-lock-mode=2', '--wsrep-on', `--wsrep-provider=${GALERA}`],
      ...[`--wsrep-node-address=${group}`, `--wsrep-provider-options=${options}`, '--wsrep-sst-method=same'],
      ...[`--wsrep-sst-receive-address=${state}`, `--wsrep-cluster-address=gcomm://${peer}`],
    ])
    await until(() => /Synchronized with group|\[ERROR\]/.test(this.#output), START_MS_MAX).catch(
      () => undefined,
    )
    if (!this.#output.includes('Synchronized with group'))
      throw new Error(`Galera did not start: ${this.#output}`)
  }

  static mysql(): Promise<DatabaseServer> {
    const program = join(MYSQL, 'mysqld')
    const options = ['--loose-mysqlx=off', '--sync-binlog=0']
    return DatabaseServer.#mysqlServer(program, options, [program, '--initialize-insecure'])
  }

  /** `install` is the command that creates the system tables. */
  static async #mysqlServer(program: string, own: string[], install?: string[]): Promise<DatabaseServer> {
    const [port] = await freePorts(1)
    // Without system tables, any password is right.
    const server = new DatabaseServer(() => `mysql://${install ? 'root' : 'root:root'}@${HOST}:${port}/shop`)
    const directory = server.#directory
    const common = [
      ...['--no-defaults', `--datadir=${directory}`, `--tmpdir=${directory}`, '--innodb-use-native-aio=0'],
      ...['--innodb-flush-log-at-trx-commit=0', ...own],
    ]
    if (install !== undefined) server.#prepare(install[0]!, [...common, ...install.slice(1)])
    const args = [...common, '--socket=socket', `--port=${port}`, `--bind-address=${HOST}`]
    await server.#start(program, install ? args : [...args, '--skip-name-resolve'], /ready for connections/)
    const mysql = await import('mysql2/promise')
    const connection = await mysql.createConnection({ host: HOST, port: Number(port), user: 'root' })
    await connection.query('create database shop')
    await connection.end()
    return server
  }

  static async sqlite(): Promise<DatabaseServer> {
    return new DatabaseServer((directory) => join(directory, 'shop.db'))
  }

  /** With `isCluster`, a node of Redis Cluster that has no slots yet. */
  static async redis(isCluster = false): Promise<DatabaseServer> {
    const [port, busPort] = await freePorts(2)
    const server = new DatabaseServer(() => `redis://${HOST}:${port}`)
    const args = ['--port', port!, '--bind', HOST, '--save', '', '--repl-diskless-sync-delay', '0']
    if (isCluster)
      args.push('--cluster-enabled', 'yes', '--cluster-port', busPort!, '--cluster-announce-ip', HOST)
    await server.#start('redis-server', args, /Ready to accept/)
    return server
  }

  /** A bucket of SeaweedFS, which takes requests without a signature, and those with `S3_KEY`. */
  static async s3(): Promise<DatabaseServer> {
    const flags = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
      `-${part}.port`,
      `-${part}.port.grpc`,
    ])
    const ports = await freePorts(flags.length)
    const server = new DatabaseServer(() => `http://${HOST}:${ports[0]}/shop`)
    const config = server.#write('s3.json', s3Identities('Admin'))
    const args = [
      ...['-logtostderr', 'server', '-s3', '-dir=.', `-ip=${HOST}`, `-ip.bind=${HOST}`, '-master.peers=none'],
      ...['-master.telemetry=false', '-s3.port.iceberg=0', '-volume.minFreeSpace=0', '-volume.max=100'],
      ...['-filer.localSocket=filer.sock', '-s3.localSocket=s3.sock', `-s3.config=${config}`],
      ...flags.map((flag, k) => `${flag}=${ports[k]}`),
    ]
    const isPut = (url: string, body: string) =>
      fetch(url, { method: 'PUT', body }).then(
        ({ ok }) => ok,
        () => false,
      )
    await server.#start('weed', args, {
      test: () => isPut(server.url, '').then(() => isPut(`${server.url}/ready`, 'yes')),
    })
    return server
  }

  /** Ends the server, and starts it on the same data, with these further arguments and files. */
  async restart(args: string[] = [], files: Record<string, string> = {}): Promise<void> {
    // MariaDB can't recover a new data directory that it has never closed.
    await this.#stop(this.url.startsWith('mysql') ? 'SIGTERM' : undefined)
    this.#output = ''
    for (const [name, text] of Object.entries(files)) this.#write(name, text)
    await this.#startAgain!(args)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  async #stop(instead?: NodeJS.Signals): Promise<void> {
    for (const { child, signal, ended } of this.#processes.splice(0)) {
      child.kill(instead ?? signal)
      await ended
    }
    // SeaweedFS has no option for the place of these.
    for (const [socket] of this.#output.matchAll(/\S+\/seaweedfs-\S+\.sock/g)) rmSync(socket, { force: true })
  }

  #write(name: string, text: string): string {
    const path = join(this.#directory, name)
    writeFileSync(path, text)
    chmodSync(path, 0o644)
    return path
  }

  #prepare(program: string, args: string[]): void {
    const { status, stdout, stderr } = spawnSync(program, args, { ...user, cwd: this.#directory })
    if (status !== 0) throw new Error(`${program} failed: ${stdout}${stderr}`)
  }

  async #startPostgres(port: string, folder = ''): Promise<void> {
    const data = join(this.#directory, 'data')
    const options = ['--username=postgres', '--auth=trust', '--encoding=UTF8', '--locale=C', '--no-sync']
    this.#prepare(join(folder, 'initdb'), ['-D', data, ...options])
    const args = [
      '-D',
      data,
      '-p',
      port,
      '-h',
      HOST,
      '-k',
      '',
      '-F',
      '-c',
      'deadlock_timeout=50ms',
      '-c',
      'max_connections=200',
    ]
    // With SIGQUIT, it ends its children and frees its shared memory.
    await this.#start(join(folder, 'postgres'), args, /ready to accept (read.only )?connections/, 'SIGQUIT')
  }

  async #start(
    program: string,
    args: string[],
    ready: { test(output: string): boolean | Promise<boolean> },
    signal: NodeJS.Signals = 'SIGKILL',
  ): Promise<void> {
    this.#startAgain ??= (extra) => this.#start(program, [...args, ...extra], ready, signal)
    const env = { ...process.env, PATH: `${process.env.PATH}:${this.#directory}` }
    const child = spawn(program, args, { ...user, cwd: this.#directory, env })
    reaper.watch(child)
    this.#processes.push({ child, signal, ended: once(child, 'exit') })
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => {
        this.#output += text
      })
    await until(() => child.exitCode !== null || ready.test(this.#output), START_MS_MAX).catch(
      () => undefined,
    )
    if (await ready.test(this.#output)) return
    await this[Symbol.asyncDispose]()
    throw new Error(`${program} did not start: ${this.#output}`)
  }
}

/** A method of Galera's state transfer that copies no data. The donor leaves its position in `file`. */
function sameStateScript(file: string): string {
  return `#!/bin/sh
value() { name=$1; while [ "$2" != "$name" ]; do shift; done; echo "$3"; }
if [ "$(value --role "$@")" = donor ]; then
  value --gtid "$@" >'${file}'
  echo continue
  echo "done $(cat '${file}')"
else
  echo "ready $(value --address "$@")"
  for second in $(seq 100); do [ -s '${file}' ] || sleep 1; done
  echo "$(cat '${file}') 0"
fi`
}

async function freePorts(count: number): Promise<string[]> {
  return (await freeAddresses(count)).map((address) => address.split(':')[1]!)
}
