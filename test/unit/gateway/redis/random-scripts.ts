import type { Random } from '../../../../src/testing/simulated/random.js'

/** TTLs are multiples of this, so that the time that a test takes can be rounded away. */
export const TTL_UNIT_MS = 1_000_000

const PRELUDE = `local n, m, s, t = 3, -7.5, 'lock', {4, 'x', 6}
local function left(key) -- In whole units (of time).
  local ms = redis.call('pttl', key)
  if ms < 0 then return ms end
  return math.ceil(ms / ${TTL_UNIT_MS})
end
local function both(...) local a, b = ... return b, a end
`

/**
 * What each of `<name>` can become. The first two choices of each rule contain no rule that recurses. Scripts have two
 * keys and three arguments, and may fail. They avoid what Lua leaves open: NaN, the order of fields, and holes in lists.
 */
const RULES: Readonly<Record<string, readonly string[]>> = {
  key: ['KEYS[1]', 'KEYS[#KEYS]'],
  ttl: [`${TTL_UNIT_MS}`, `'${2 * TTL_UNIT_MS}'`, `3 * ${TTL_UNIT_MS}`],
  small: ['0', '1', '2', '-1', '-2', '3', '9', '-9'],
  number:
    `<small>; n; m; 0x1F; 1e3; 0.1; 2592000000; #<string>; #t; left(<key>); -(<number>); <number> + <number>;
    <number> - <number>; <small> * <number>; (<number>) / 3; (<number>) % 7; (<number>) % -2; 2 ^ <small>; '12' + <number>;
    ' 0x10 ' * 1; math.floor(<number>); math.max(<number>, <number>); math.min(<number>, 1); math.abs(<number>);
    (tonumber(<any>) or 5); redis.call('exists', <key>, <key>); redis.call('DEL', <key>); string.len(<string>);
    redis.call('pexpire', <key>, <ttl>); redis.call('setnx', <key>, <string>); table.getn({both(1, 2)}); #{(both(1, 2))}`.split(
      /;\s+/,
    ),
  string:
    String.raw`ARGV[1]; s; ARGV[2]; ARGV[3]; ""; 'a\0\255\n'; [[b)]]; '10'; (<string> .. <string>); (<number> .. '');
    tostring(<number>); tostring(<boolean>); type(<any>); string.sub(<string>, <small>); (<string>):sub(<small>, <small>);
    string.upper(<string>); s:lower(); table.concat(t, <string>); (redis.call('get', <key>) or 'none'); tostring(2 ^ 54);
    redis.call('getrange', <key>, <small>, <small>); tostring(1e-5 * <number>)`.split(/;\s+/),
  boolean:
    `true; false; <number> < <number>; <number> >= <number>; (<any>) == (<any>); <string> ~= <string>; not (<any>);
    ('a' .. <small>) <= 'a1'; redis.call('get', <key>) == ARGV[1]; (<boolean> and <boolean>); (<boolean> or <boolean>)`.split(
      /;\s+/,
    ),
  any: `nil; <small>; <number>; <string>; <boolean>; t[<small>]; (<any> and <any>); (<any> or <any>); ({a = <any>}).a;
    redis.call('get', <key>); redis.call('set', <key>, <string>, 'NX', 'PX', <ttl>); redis.status_reply('FINE');
    redis.call('set', <key>, <string>, 'xx', 'keepttl'); redis.call('mget', unpack(KEYS)); {<string>, <number>, <any>};
    redis.pcall('expire', <key>, 'soon').err; (both(<any>, <any>)); (function(x) return x end)(<any>); {[1] = 5, [2] = 6};
    {unpack(t, 2)}; redis.call('msetnx', KEYS[1], <string>, KEYS[2], <number>); t[2] + 1; redis.call('get')`.split(
    /;\s+/,
  ),
  statement:
    `n = <number>; s = <string>; n, m = m, n; local n = <number>; local unused = <any>; t[#t + 1] = <string>;
    table.insert(t, <number>); table.insert(t, 1, <string>); table.remove(t); table.remove(t, 1); do <block> end;
    if <any> then <block> end; if <boolean> then <block> elseif <any> then <block> else <block> end;
    for i = 1, <small> do m = m + i <block> end; for i = 3, 1, -2 do if <boolean> then break end s = s .. i end;
    for i, key in ipairs(KEYS) do n = i + redis.call('exists', key) <block> end; if <boolean> then return <any> end;
    for k, v in pairs({a = 1, b = 2, 3}) do m = m + v end; do local i = 0 while i < 2 do i = i + 1 <block> end end;
    do local i = 0 repeat local done = i > 0 i = i + 1 <block> until done end; redis.pcall('select', <small>);
    do local f = {} for i = 1, 2 do f[i] = function() n = n + i return i end end m = f[1]() + f[2]() end;
    if redis.call('get', KEYS[1]) then redis.call('set', KEYS[1], <string>, 'px', <ttl>) end; assert(<any> or <any>);
    if redis.call('exists', KEYS[2]) == 0 then redis.call('psetex', KEYS[2], <ttl>, ARGV[1]) end`.split(
      /;\s+/,
    ),
  block: ['<statement>', '', '<statement> <statement>'],
  result: [
    '<any>',
    '<any>',
    '{<number>, <string>, <boolean>, tostring(n), tostring(m), s, t}',
    "redis.error_reply('MINE ' .. n)",
  ],
}

/** The databases that scripts select. */
export const DATABASES = [0, 1, 2, 3, 9]

export function randomScript(random: Random): string {
  const expand = (text: string, depth: number): string =>
    text.replace(/<(\w+)>/g, (_, rule: string) => {
      const choice = random.pick(depth > 3 ? RULES[rule]!.slice(0, 2) : RULES[rule]!)
      // Without the spaces, two minus signs could begin a comment.
      return ` ${expand(choice, depth + 1)} `
    })
  return PRELUDE + expand('<statement>\n<statement>\n<statement>\nreturn <result>', 0)
}
