package lockkeeper.jdbc;

import java.util.regex.Pattern;

/** Detects statements that would end a guarded transaction or close the guard's cursor. */
final class SqlText {
  /** Matches the start of a comment or literal, or a whole word or quoted name. */
  private static final Pattern TOKEN =
      Pattern.compile(
          "--[^\\n"
              + "\\r"
              + "]*|/\\*|[eE]?'|\\$(?:[a-zA-Z_\\P{ASCII}][\\w\\P{ASCII}]*)?\\$|\"[^\"]*\"|[\\w\\P{ASCII}][\\w$\\P{ASCII}]*|\\S");

  private static final Pattern ENDING =
      Pattern.compile(
          "(?i); (commit|end|abort|prepare transaction|rollback(?!( work| transaction)? to )|close"
              + " (all|\"?lockkeeper_guard\"?)) ");

  private SqlText() {}

  static boolean endsTransaction(String sql) {
    var words = new StringBuilder("; ");
    var tokens = TOKEN.matcher(sql);
    for (int at = 0; at < sql.length() && tokens.find(at); ) {
      var token = tokens.group();
      at = tokens.end();
      if (token.startsWith("--")) continue;
      if (token.equals("/*")) at = endOfComment(sql, at);
      else if (token.endsWith("'")) at = endOfString(sql, at, token.length() > 1);
      else if (token.length() > 1 && token.startsWith("$"))
        at = Math.max(at, sql.indexOf(token, at) + token.length());
      else words.append(token).append(' ');
    }
    return ENDING.matcher(words).find();
  }

  private static int endOfComment(String sql, int from) {
    int at = from;
    for (int depth = 1; depth > 0 && at < sql.length(); ) {
      int change = sql.startsWith("/*", at) ? 1 : sql.startsWith("*/", at) ? -1 : 0;
      depth += change;
      at += change == 0 ? 1 : 2;
    }
    return at;
  }

  private static int endOfString(String sql, int from, boolean hasEscapes) {
    int at = from;
    while (at < sql.length()) {
      if (sql.startsWith("''", at) || (hasEscapes && sql.charAt(at) == '\\')) at += 2;
      else if (sql.charAt(at++) == '\'') break;
    }
    return at;
  }
}
