package lockkeeper;

import java.util.List;
import java.util.regex.Pattern;

/** A node's host and port. An IPv6 host is stored without brackets. */
record Address(String host, int port) {
  private static final Pattern WORD = Pattern.compile("[^\\s,;\"']+");

  /** Parses a JSON array, or a list separated by commas, semicolons or spaces. */
  static List<Address> parseAll(String text) {
    var addresses =
        WORD.matcher(text)
            .results()
            .map(word -> word.group())
            .filter(word -> !word.matches("[\\[\\]]+"))
            .map(Address::parse)
            .toList();
    if (addresses.isEmpty())
      throw Arguments.invalid("there is no address; pass some, or set LOCKKEEPER_ADDRESSES");
    return addresses;
  }

  static Address parse(String typed) {
    var text = typed.replaceFirst("(?i)^(grpc|http|tcp)://", "").replaceFirst("/$", "");
    int colon = text.lastIndexOf(':');
    if (text.contains("://"))
      throw refusal(typed, "has a scheme, but only the setting tls chooses TLS");
    if (text.contains("/")) throw refusal(typed, "has a path");
    if (colon < 0 || text.endsWith("]")) throw refusal(typed, "has no port");
    if (colon == 0) throw refusal(typed, "has no host");
    if (text.indexOf(':') < colon && !text.startsWith("["))
      throw refusal(typed, "needs brackets, as in [::1]:7101");
    var digits = text.substring(colon + 1);
    int port = digits.matches("\\d{1,5}") ? Integer.parseInt(digits) : 0;
    if (port < 1 || port > 65_535) throw refusal(typed, "has a port that is not from 1 to 65535");
    return new Address(text.substring(0, colon).replaceAll("[\\[\\]]", ""), port);
  }

  private static LockkeeperException refusal(String typed, String problem) {
    return Arguments.invalid(
        "the address \"" + typed + "\" " + problem + "; write it as host:port");
  }

  @Override
  public String toString() {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }
}
