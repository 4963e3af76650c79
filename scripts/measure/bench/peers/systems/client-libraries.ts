import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { CLIENT_TOOLS, CLIENTS, CLIENTS_ENVIRONMENT, JAVA_TOOLS } from '../../../../cluster/client-tools.js'
import { driverSource } from '../server-processes.js'
import type { Deployment, LockService } from '../system.js'
import type { CycleKind } from '../workloads.js'
import { lockkeeper } from './lockkeeper.js'
import { redis } from './redis.js'

export const lockkeeperGo = withDriver(lockkeeper, ['own', 'hot'], goDriver)
export const lockkeeperJava = withDriver(lockkeeper, ['own', 'hot'], javaDriver, ['a JDK', 'Maven'])
export const lockkeeperPython = withDriver(lockkeeper, ['handover'], () => pythonDriver('lockkeeper'))
/** The `Lock` of redis-py polls every 100 ms by default. */
export const redisPy = withDriver(redis, ['handover'], () => pythonDriver('0.1'))
export const redisPyEveryMs = withDriver(redis, ['handover'], () => pythonDriver('0.001'))

/** The same servers with another client. These drivers have no idle sessions, and no fixed rate. */
function withDriver(
  service: LockService,
  cycles: CycleKind[],
  prepare: () => Deployment['driver'],
  packages = ['golang-go', 'python3-venv'],
): LockService {
  return {
    ...service,
    packages: [...service.packages, ...packages],
    cycles,
    isReplicated: false,
    async start(route) {
      const driver = prepare()
      const deployment = await service.start(route)
      return { ...deployment, driver, warmUpDriver: deployment.driver }
    },
  }
}

function runScript(path: string): void {
  execFileSync(join(CLIENTS, path), { stdio: ['ignore', process.stderr, process.stderr] })
}

function javaDriver(): Deployment['driver'] {
  runScript('java/build')
  return ['java', '-Xmx64m', '-cp', join(JAVA_TOOLS, 'lib/*'), 'bench.Driver']
}

function goDriver(): Deployment['driver'] {
  runScript('install')
  const program = join(CLIENT_TOOLS, 'bench-driver')
  const options = { cwd: join(CLIENTS, 'conformance'), env: { ...process.env, ...CLIENTS_ENVIRONMENT } }
  execFileSync('go', ['build', '-o', program, driverSource('lockkeeper.go')], options)
  return [program]
}

function pythonDriver(library: string): Deployment['driver'] {
  runScript('install')
  const variables = Object.entries(CLIENTS_ENVIRONMENT).map(([name, value]) => `${name}=${value}`)
  return ['env', ...variables, 'python', driverSource('python.py'), library]
}
