package lockkeeper.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import lockkeeper.ErrorCode;
import lockkeeper.Held;
import lockkeeper.LockkeeperException;
import lockkeeper.Outcome;

/** The rows of lockkeeper_fences for one claim. */
final class Fences {
  private static final Pattern NUMBERED = Pattern.compile("#[0-9]+\\z");
  private static final String RAISE =
      """
      insert into lockkeeper_fences (name, token) select name, ?::bigint from unnest(?::text[]) as name order by name
      on conflict (name) do update set token = excluded.token where lockkeeper_fences.token < excluded.token\
      """;
  private static final String READ =
      "select name, token from lockkeeper_fences where name = any(?::text[]) order by name";
  private static final String READ_AND_LOCK = READ + " for share";

  /**
   * The rows of one fence. A name such as pool#1 may be a lock or a permit, so it has a shared row,
   * one for this claim's kind, and one for the other kind. Other names have only one row.
   */
  private record Fence(String shared, String own, String other) {
    static Fence of(String name, String ownKind, String otherKind) {
      if (!NUMBERED.matcher(name).find()) return new Fence(name, name, name);
      return new Fence(name, name + "\t" + ownKind, name + "\t" + otherKind);
    }

    Stream<String> rows() {
      return Stream.of(shared, own, other);
    }
  }

  private final Connection connection;
  private final Held held;
  private final List<Fence> fences;

  Fences(Connection connection, Held held) {
    this.connection = connection;
    this.held = held;
    fences =
        held.permitNumbers().isEmpty()
            ? held.names().stream().map(name -> Fence.of(name, "lock", "permit")).toList()
            : held.permitNumbers().stream()
                .map(number -> Fence.of(held.names().get(0) + "#" + number, "permit", "lock"))
                .toList();
  }

  void raise() throws SQLException {
    if (fences.stream().anyMatch(fence -> !fence.own().equals(fence.shared()))) adoptOldTokens();
    raiseRows(
        fences.stream().flatMap(fence -> Stream.of(fence.shared(), fence.own())), held.token());
    check();
  }

  /** Locks the rows, so that no later holder can raise them before this transaction ends. */
  void check() throws SQLException {
    if (haveToken()) return;
    var message =
        "lockkeeper_fences does not have " + held + "; let nothing but guards change that table";
    throw new LockkeeperException(ErrorCode.DATABASE, Outcome.NOT_DONE, message, null);
  }

  /**
   * Share-locks the rows, and returns whether they have this token. Throws if they have a later
   * one.
   */
  boolean haveToken() throws SQLException {
    return haveToken(read(READ_AND_LOCK));
  }

  /** Works like {@link #haveToken()}, but locks nothing. */
  boolean seemToHaveToken() throws SQLException {
    return haveToken(read(READ));
  }

  private boolean haveToken(Map<String, Long> tokens) {
    boolean haveToken = true;
    for (var fence : fences) {
      long shared = tokens.getOrDefault(fence.shared(), -1L);
      long own = tokens.getOrDefault(fence.own(), -1L);
      long other = tokens.getOrDefault(fence.other(), -1L);
      long newest = shared > other ? shared : own;
      if (newest > held.token()) {
        var message = held + " is stale: a later holder has used the database with token " + newest;
        throw new LockkeeperException(ErrorCode.LOCK_LOST, Outcome.NOT_DONE, message, null);
      }
      haveToken &=
          newest == held.token() && Math.min(own, other) >= 0 && Math.max(own, other) <= shared;
    }
    return haveToken;
  }

  /**
   * Copies a token that the procedure lockkeeper_fence left in the shared row to the lock's and the
   * permit's rows.
   */
  private void adoptOldTokens() throws SQLException {
    raiseRows(fences.stream().flatMap(Fence::rows), 0);
    var tokens = read(READ_AND_LOCK);
    for (var fence : fences) {
      long shared = tokens.getOrDefault(fence.shared(), 0L);
      long newest =
          Math.max(tokens.getOrDefault(fence.own(), 0L), tokens.getOrDefault(fence.other(), 0L));
      if (shared > newest) raiseRows(fence.rows(), shared);
    }
  }

  private void raiseRows(Stream<String> rows, long token) throws SQLException {
    try (var statement = connection.prepareStatement(RAISE)) {
      statement.setLong(1, token);
      statement.setArray(2, connection.createArrayOf("text", rows.distinct().toArray()));
      statement.executeUpdate();
    }
  }

  private Map<String, Long> read(String sql) throws SQLException {
    Map<String, Long> tokens = new HashMap<>();
    try (var statement = connection.prepareStatement(sql)) {
      statement.setArray(
          1, connection.createArrayOf("text", fences.stream().flatMap(Fence::rows).toArray()));
      var rows = statement.executeQuery();
      while (rows.next()) tokens.put(rows.getString(1), rows.getLong(2));
    }
    return tokens;
  }
}
