import type { DialectName } from './dialects.js'

/**
 * What a statement does to the open transaction. An `opaque` statement, such as a procedure call, runs others
 * that the guard cannot see.
 */
export type StatementKind = 'inside' | 'ending' | 'opaque'

interface Syntax {
  readonly skipped: RegExp
  kindOf(statement: string): StatementKind
}

const anyOf = (...patterns: RegExp[]): RegExp =>
  new RegExp(patterns.map(({ source }) => source).join('|'), 'gsi')

const standardKindOf = (statement: string): StatementKind =>
  /^(commit|end|abort|prepare transaction|rollback(?!( work| transaction)? to\b))\b/.test(statement)
    ? 'ending'
    : 'inside'

/** Dozens of statements commit implicitly in MySQL, so this lists those that do not. */
const INSIDE_MYSQL = anyOf(
  /^(select|insert|update|delete|replace|with|values|table|do|load (data|xml)|handler|checksum)\b/,
  /^(show|explain|describe|desc|use|get|signal|kill|prepare|deallocate|drop prepare)\b/,
  /^(savepoint|release|rollback( work)? to|(create( or replace)?|drop) temporary)\b/,
  /^set\b(?! (password|default role|statement)\b)(?!.*\bautocommit\b)/,
)

const SYNTAXES: Readonly<Record<DialectName, Syntax>> = {
  postgres: {
    skipped: anyOf(
      /--[^\n\r]*|\/\*(?:\/\*.*?\*\/|.)*?\*\//,
      /(?<![\w$])(?:e'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'|(\$(?:[a-z_]\w*)?\$).*?\1)/,
      /'[^']*'|"[^"]*"/,
    ),
    kindOf: standardKindOf,
  },
  mysql: {
    // MySQL executes the contents of a comment that begins with "!", so only its opening is skipped.
    skipped: anyOf(
      /(?:--(?=\s)|#)[^\n]*|\/\*m?!\d*|\/\*.*?\*\//,
      /'[^'\\]*(?:\\.[^'\\]*)*'|"[^"\\]*(?:\\.[^"\\]*)*"|`[^`]*`/,
    ),
    kindOf(statement) {
      if (/^(call|execute|set statement)\b/.test(statement)) return 'opaque'
      return statement.search(INSIDE_MYSQL) === 0 ? 'inside' : 'ending'
    },
  },
  sqlite: {
    skipped: anyOf(/--[^\n]*|\/\*.*?\*\//, /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]/),
    kindOf: standardKindOf,
  },
}

/** The body of a trigger or a function, whose semicolons and `end` are part of one statement. */
const BODY = /\b(begin atomic|create (temp\w* )?trigger\b[^;]*\bbegin)\b.*?; ?end\b/g

/** The one quoted name that is not skipped, because setting this variable makes MySQL commit. */
const QUOTED_AUTOCOMMIT = /^[`"]autocommit[`"]$/i

/**
 * Splits SQL into lower-case statements with single spaces, and without comments, strings or leading
 * parentheses.
 */
export function statementsOf(dialect: DialectName, sql: string): string[] {
  return sql
    .replace(SYNTAXES[dialect].skipped, (text) => (QUOTED_AUTOCOMMIT.test(text) ? ' autocommit ' : ' '))
    .toLowerCase()
    .replace(/\s+/g, ' ')
    .replace(BODY, 'create')
    .split(';')
    .map((statement) => statement.replace(/^[^a-z]+/, '').trimEnd())
    .filter((statement) => statement !== '')
}

export function kindOf(dialect: DialectName, statement: string): StatementKind {
  return SYNTAXES[dialect].kindOf(statement)
}
