import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { CLIENT_TOOLS, CLIENTS, CLIENTS_ENVIRONMENT, JAVA_TOOLS } from '../../../../cluster/client-tools.js'
import { driverSource } from '../server-processes.js'
import type { Deployment, LockService } from '../system.js'
import { lockkeeper } from './lockkeeper.js'
import { redis } from './redis.js'

export const lockkeeperPython = handoverInPython(lockkeeper, 'lockkeeper')
/** The `Lock` of redis-py polls every 100 ms by default. */
export const redisPy = handoverInPython(redis, '0.1')
export const redisPyEveryMs = handoverInPython(redis, '0.001')

/** The same servers with another client, whose driver has no idle sessions, and no fixed rate. */
function handoverInPython(service: LockService, library: string): LockService {
  return {
    ...service,
    packages: [...service.packages, 'golang-go', 'python3-venv'],
    cycles: ['handover'],
    isReplicated: false,
    async start(route) {
      const driver = pythonDriver('handover.py', library)
      const deployment = await service.start(route)
      return { ...deployment, driver, warmUpDriver: deployment.driver }
    },
  }
}

function runScript(path: string): void {
  execFileSync(join(CLIENTS, path), { stdio: ['ignore', process.stderr, process.stderr] })
}

export function javaDriver(): Deployment['driver'] {
  runScript('java/build')
  return ['java', '-Xmx64m', '-cp', join(JAVA_TOOLS, 'lib/*'), 'bench.Driver']
}

export function goDriver(): Deployment['driver'] {
  runScript('install')
  const program = join(CLIENT_TOOLS, 'bench-driver')
  const options = { cwd: join(CLIENTS, 'conformance'), env: { ...process.env, ...CLIENTS_ENVIRONMENT } }
  execFileSync('go', ['build', '-o', program, driverSource('lockkeeper.go')], options)
  return [program]
}

export function pythonDriver(file: string, argument: string): Deployment['driver'] {
  runScript('install')
  const variables = Object.entries(CLIENTS_ENVIRONMENT).map(([name, value]) => `${name}=${value}`)
  return ['env', ...variables, 'python', driverSource(file), argument]
}
