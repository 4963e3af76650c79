/** Seeded expressions from the whole grammar. Some of them are invalid. */
import type { Random } from '../../../../src/testing/simulated/random.js'

/** These change their offset by an hour, by half an hour, by two hours, at midnight, twice in each direction, or never. */
export const ZONES = [
  'Europe/Berlin',
  'America/New_York',
  'Australia/Lord_Howe',
  'Antarctica/Troll',
  'America/Nuuk',
  'America/Santiago',
  'America/Havana',
  'Africa/Casablanca',
  'Asia/Kathmandu',
  '-09:30',
  'UTC',
]
const MONTHS = 'JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC'.split(' ')
const WEEKDAYS = 'SUN MON TUE WED THU FRI SAT SUN'.split(' ')

function item(random: Random, min: number, max: number, names?: readonly string[]): string {
  const [low, high] = [random.integer(min, max), random.integer(min, max)].sort((a, b) => a - b)
  const spelled = (value: number) => (names && random.chance(0.5) ? names[value - min] : value)
  const [range, step] = [`${spelled(low!)}-${spelled(high!)}`, random.integer(1, max - min + 1)]
  return random.pick([`${spelled(low!)}`, `${spelled(high!)}`, range, `${range}/${step}`, `*/${step}`])
}

function list(random: Random, anyChance: number, one: () => string): string {
  if (random.chance(anyChance)) return '*'
  return Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, one).join(',')
}

export function randomExpression(random: Random): string {
  const day = () =>
    random.pick([item(random, 1, 31), item(random, 25, 31), 'L', 'LW', `${random.integer(1, 31)}W`])
  const weekday = () =>
    item(random, 0, 7, WEEKDAYS) + random.pick(['', '', 'L', '#L', `#${random.integer(1, 5)}`])
  const fields = [
    list(random, 0.2, () => item(random, 0, 59)),
    list(random, 0.2, () => item(random, 0, 59)),
    list(random, 0.2, () => random.pick([item(random, 0, 23), item(random, 0, 3), '23'])),
    list(random, 0.5, day),
    list(random, 0.5, () => item(random, 1, 12, MONTHS)),
    random.pick(['', '', '+']) + list(random, 0.5, weekday),
  ]
  const expression = fields.slice(random.integer(0, 1)).join(' ')
  return random.chance(0.2) ? expression.toLowerCase() : expression
}

/** Replaces, adds or removes one character. */
export function withTypo(random: Random, expression: string): string {
  const at = random.integer(0, expression.length - 1)
  const typo = random.pick([...'*,-/#+LW017', ''])
  return expression.slice(0, at) + typo + expression.slice(at + random.integer(0, 1))
}

/** A moment within a day or two of a change of the zone's offset, if it has one. */
export function nearChange(random: Random, timeZone: string): number {
  const anyMs = Date.UTC(2027, 0, 1) + random.integer(0, 3_000) * 86_400_000
  const start = Temporal.Instant.fromEpochMilliseconds(anyMs).toZonedDateTimeISO(timeZone)
  const changeMs = start.getTimeZoneTransition('next')?.epochMilliseconds ?? anyMs
  return changeMs + random.integer(-1, 1) * random.integer(0, random.pick([2_000, 7_200_000, 172_800_000]))
}
