import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { needs } from '../../support/needs.js'

/** Only Debian's own Python sees the modules that Debian installs. */
export const PYTHON = existsSync('/usr/lib/python3/dist-packages/redis') ? '/usr/bin/python3' : 'python3'

/** For the option `skip` of a test. */
export function needsRedisPy(): string | false {
  return spawnSync(PYTHON, ['-c', 'import redis']).status !== 0 && 'needs redis-py'
}

const INSTALLED = resolve('node_modules/.cache/redis-clients')

/** The commands that use what test/compatibility/redis/install has installed. */
export const CURRENT = {
  python: ['env', `PYTHONPATH=${INSTALLED}/python`, 'python3'],
  redsync: [`${INSTALLED}/redsync`],
  jedis: ['java', '-XX:TieredStopAtLevel=1', '-cp', `${INSTALLED}/java:${INSTALLED}/java/*`, 'Worker'],
  redisson(version: number): string[] {
    const jars = `${INSTALLED}/redisson-${version}`
    return ['java', '-XX:TieredStopAtLevel=1', '-cp', `${jars}:${jars}/*`, 'RedissonWorker']
  },
}

export function needsCurrentClients(): string | false {
  return !existsSync(`${INSTALLED}/installed`) && 'needs the clients of test/compatibility/redis/install'
}

export function needsLaravel(): string | false {
  const parts = ['Illuminate/Cache', 'Illuminate/Redis', 'Predis']
  return (
    needs('php') ||
    (!parts.every((part) => existsSync(`/usr/share/php/${part}`)) && 'needs Laravel and Predis')
  )
}
