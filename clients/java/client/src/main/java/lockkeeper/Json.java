package lockkeeper;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

final class Json {
  private static final String VALUE = "sv{[";
  private static final Pattern ESCAPE = Pattern.compile("\\\\(u\\p{XDigit}{4}|[\"\\\\/bfnrt])");
  private static final Pattern SPECIAL = Pattern.compile("[\"\\\\\\x00-\\x1f]");

  /**
   * Characters to escape: nodes reject U+FFFD as broken UTF-8, and a lone surrogate has no UTF-8.
   */
  private static final Pattern UNSENDABLE = Pattern.compile("[\\x{fffd}\\p{Cs}]");

  /** The quantifiers are possessive, so that a long string needs no stack. */
  private static final Pattern TOKEN =
      Pattern.compile(
          "[ \\t\\r"
              + "\\n"
              + "]*+(?:([\\[\\]{}:,])"
              + "|(\"(?:[^\"\\\\\\x00-\\x1f]++|\\\\[\"\\\\/bfnrt]|\\\\u\\p{XDigit}{4})*+\")|true|false|null|-?(?:0|[1-9]\\d*+)(?:\\.\\d++)?(?:[eE][-+]?\\d++)?)["
              + " \\t\\r"
              + "\\n"
              + "]*+");

  private static final Pattern PLAUSIBLE =
      Pattern.compile("(?s)\\{.*}|\\[.*]|\".*\"|true|false|null|-?\\d+(\\.\\d+)?([eE][-+]?\\d+)?");

  private Json() {}

  /** Tells a stored result from a marker such as "(done)", without validating it strictly. */
  static boolean isPlausible(String json) {
    return PLAUSIBLE.matcher(json.strip()).matches();
  }

  static boolean isValid(String json) {
    var open = new StringBuilder();
    // The kinds of token that may come next: s is a string, and v is any other scalar.
    var expected = VALUE;
    var tokens = TOKEN.matcher(json);
    for (int at = 0; at < json.length(); at = tokens.end()) {
      if (!tokens.region(at, json.length()).lookingAt()) return false;
      char kind =
          tokens.start(1) >= 0 ? json.charAt(tokens.start(1)) : tokens.start(2) >= 0 ? 's' : 'v';
      if (expected.indexOf(kind) < 0) return false;
      if (kind == '{' || kind == '[') open.append(kind);
      if (kind == '}' || kind == ']') open.setLength(open.length() - 1);
      boolean isKey = kind == 's' && expected.indexOf('v') < 0;
      boolean isInObject = !open.isEmpty() && open.charAt(open.length() - 1) == '{';
      expected =
          switch (kind) {
            case '{' -> "s}";
            case '[' -> VALUE + "]";
            case ':' -> VALUE;
            case ',' -> isInObject ? "s" : VALUE;
            default -> isKey ? ":" : open.isEmpty() ? "" : isInObject ? ",}" : ",]";
          };
    }
    return expected.isEmpty();
  }

  static String quote(String text) {
    return '"' + escape(SPECIAL, text) + '"';
  }

  static String sendable(String json) {
    return escape(UNSENDABLE, json);
  }

  static Optional<String> unquote(String json) {
    if (json.length() < 2 || !json.startsWith("\"") || !json.endsWith("\""))
      return Optional.empty();
    return Optional.of(
        ESCAPE
            .matcher(json.substring(1, json.length() - 1))
            .replaceAll(
                match -> {
                  var code = match.group(1);
                  int unit =
                      code.length() > 1
                          ? Integer.parseInt(code.substring(1), 16)
                          : "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(code));
                  return Matcher.quoteReplacement(Character.toString(unit));
                }));
  }

  private static String escape(Pattern characters, String text) {
    return characters
        .matcher(text)
        .replaceAll(
            match -> {
              char unit = match.group().charAt(0);
              int letter = "\"\\\n\r\t".indexOf(unit);
              return Matcher.quoteReplacement(
                  "\\"
                      + (letter < 0
                          ? String.format("u%04x", (int) unit)
                          : "\"\\nrt".charAt(letter)));
            });
  }
}
