/**
 * The commands of Redis and its usual modules that write data and that no lock needs. The list affects only
 * logging.
 */

const BY_TYPE = {
  string:
    'APPEND BITFIELD BITOP DECR DECRBY GETDEL GETEX GETSET INCR INCRBY INCRBYFLOAT MSETEX SETBIT SETRANGE',
  hash: 'HDEL HEXPIRE HEXPIREAT HGETDEL HGETEX HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX HSETNX',
  list: 'BLMOVE BLMPOP BRPOP BRPOPLPUSH LINSERT LMOVE LMPOP LPOP LPUSH LPUSHX LREM LSET LTRIM RPOP RPOPLPUSH RPUSH RPUSHX',
  set: 'SADD SDIFFSTORE SINTERSTORE SMOVE SPOP SREM SUNIONSTORE',
  sortedSet:
    'BZMPOP BZPOPMAX BZPOPMIN ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZMPOP ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX ' +
    'ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE',
  stream: 'XACK XACKDEL XADD XAUTOCLAIM XCLAIM XDEL XDELEX XGROUP XREADGROUP XSETID XTRIM',
  other: 'GEOADD GEOSEARCHSTORE PFADD PFMERGE VADD VREM',
  key: 'COPY EXPIREAT FLUSHALL FLUSHDB MIGRATE MOVE PERSIST PEXPIREAT RENAME RENAMENX RESTORE SWAPDB',
  module:
    'BF.ADD BF.MADD CL.THROTTLE JSON.ARRAPPEND JSON.DEL JSON.MERGE JSON.MSET JSON.NUMINCRBY JSON.SET TS.ADD TS.MADD',
}

export const DATA_WRITES: ReadonlySet<string> = new Set(Object.values(BY_TYPE).join(' ').split(' '))

/** The commands that always set a key unconditionally. `SET` depends on its options. */
const PLAIN_SETS: ReadonlySet<string> = new Set(['SETEX', 'PSETEX', 'MSET'])

export function hasCondition(optionsOfSet: readonly string[]): boolean {
  return optionsOfSet.some((word) => /^(NX|XX|IFEQ|IFNE|IFDEQ|IFDNE)$/i.test(word))
}

export function isUnconditionalSet([command = '', , , ...options]: readonly string[]): boolean {
  const name = command.toUpperCase()
  return PLAIN_SETS.has(name) || (name === 'SET' && !hasCondition(options))
}
