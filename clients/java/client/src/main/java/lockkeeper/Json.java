package lockkeeper;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes and reads the little JSON that stored results need. */
final class Json {
  private static final Pattern ESCAPE = Pattern.compile("\\\\(u\\p{XDigit}{4}|[\"\\\\/bfnrt])");
  private static final Pattern SPECIAL = Pattern.compile("[\"\\\\\\x00-\\x1f]");

  /** Nodes take U+FFFD for broken UTF-8, and half of a surrogate pair has no UTF-8. */
  private static final Pattern UNSENDABLE = Pattern.compile("[\\x{fffd}\\p{Cs}]");

  private static final Pattern VALUE =
      Pattern.compile("(?s)\\{.*}|\\[.*]|\".*\"|true|false|null|-?\\d+(\\.\\d+)?([eE][-+]?\\d+)?");

  private Json() {}

  /** Tells JSON from a marker or a text without quotes. It does not look inside of a value. */
  static boolean isPlausible(String json) {
    return VALUE.matcher(json.strip()).matches();
  }

  static String quote(String text) {
    return '"' + escape(SPECIAL, text) + '"';
  }

  static String sendable(String json) {
    return escape(UNSENDABLE, json);
  }

  /** Returns nothing if the JSON is not a string. */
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
