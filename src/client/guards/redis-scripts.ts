/**
 * The Lua scripts of `RedisGuard`.
 *
 * A client may resend a command after a lost reply, at any later time. So each call has a record: a key that
 * the guard creates before the call and deletes afterwards. The call runs only while its record is `OPEN`,
 * and stores its result there. So a resent call never runs twice, even if its record is gone.
 *
 * An open record has no TTL, because a full Redis evicts keys with a TTL first. Instead, open records are
 * listed by age, and later calls delete those that crashed clients left. Errors in writing the list are
 * ignored, because the Redis user may lack the permission.
 *
 * A full Redis refuses a script's `set`, unless the script has already written. So a `del` precedes the `set`
 * of a record, which lets a holder still read and free memory. No `del` precedes the work, which could
 * otherwise exceed the memory limit.
 */

const OPEN = 'open'
/** The status of a call that was skipped, but may have run earlier. */
export const UNKNOWN_STATUS = '-1'

/** How long a record is kept if its guard fails to delete it. */
const RECORD_MS = 600_000
const RESULT_BYTES_MAX = 65_536

/** Opens the record KEYS[1], adds it to the list KEYS[2], and deletes abandoned records. */
export const OPEN_RECORD = `if redis.call('get', KEYS[1]) then return end
redis.pcall('del', KEYS[1])
redis.call('set', KEYS[1], '${OPEN}')
pcall(function()
  local now = redis.call('time')[1]
  redis.call('zadd', KEYS[2], now, KEYS[1])
  for _, left in ipairs(redis.call('zrangebyscore', KEYS[2], 0, now - ${RECORD_MS / 1_000}, 'limit', 0, 16)) do
    redis.call('zrem', KEYS[2], left)
    redis.call('del', left)
  end
end)`

/** Deletes the record KEYS[1], and removes it from the list KEYS[2]. Returns 1 if the call never began. */
export const DELETE_RECORD = `local state = redis.call('get', KEYS[1])
redis.call('del', KEYS[1])
redis.pcall('zrem', KEYS[2], KEYS[1])
return state == '${OPEN}' and 1 or 0`

/**
 * Stores the token, or returns the position of a fence with a greater one. It pops its own keys and arguments
 * off KEYS and ARGV, so that the work sees only the caller's. `Fence` explains fences with three keys.
 */
const CHECK = `local token, sizes, fences = table.remove(ARGV), table.remove(ARGV), {}
for i = #sizes, 1, -1 do
  fences[i] = {}
  for k = tonumber(sizes:sub(i, i)), 1, -1 do fences[i][k] = table.remove(KEYS) end
end
local function stored(key) return key and redis.call('get', key) or '0' end
local writes = {}
for i, keys in ipairs(fences) do
  local shared, own, other = stored(keys[1]), tonumber(stored(keys[2])), tonumber(stored(keys[3]))
  local isOfOtherKind = tonumber(shared) <= other
  if not (own <= tonumber(token) and (isOfOtherKind or tonumber(shared) <= tonumber(token))) then return {i} end
  if tonumber(shared) < tonumber(token) then writes[keys[1]] = token end
  if keys[2] then writes[keys[2]] = token end
  if keys[3] and tonumber(shared) > math.max(own, other) then writes[keys[3]] = shared end
end
for key, value in pairs(writes) do redis.call('set', key, value) end`

/** Checks and stores the token. It is idempotent, so it needs no call record. */
export const RAISE = `${CHECK}
return {0}`

/**
 * Wraps `script` in the token check. The last key is the call's record. The Lua code returns 0 and the
 * result, the number of a stale fence, or `UNKNOWN_STATUS`. It reads the record first, because a call that
 * has run must not be reported as refused.
 */
export const guarded = (script: string): string => `local function work() ${script}
end
local record = table.remove(KEYS)
local state = redis.call('get', record)
if state ~= '${OPEN}' then
  if state and state:sub(1, 1) == '=' then return {0, cmsgpack.unpack(state:sub(2))} end
  return {${UNKNOWN_STATUS}}
end
${CHECK}
local result = redis.pcall('set', record, 'begun', 'px', ${RECORD_MS})
if not result.err then
  result = work()
elseif result.err:find('OOM ') then
  local hasReturned, value = pcall(work)
  redis.pcall('del', record)
  redis.call('set', record, 'begun', 'px', ${RECORD_MS})
  if not hasReturned then error(value, 0) end
  result = value
end
if type(result) == 'table' and result.err then return result end
pcall(function()
  local packed = cmsgpack.pack(result)
  if #packed <= ${RESULT_BYTES_MAX} then redis.call('set', record, '=' .. packed, 'px', ${RECORD_MS}) end
end)
return {0, result}`

/** Runs one command. ARGV[1] lists the positions at which the KEYS belong in it. */
export const CALL = `local k = 0
for at in table.remove(ARGV, 1):gmatch('%d+') do k = k + 1 ARGV[at + 1] = KEYS[k] end
return redis.call(unpack(ARGV))`
