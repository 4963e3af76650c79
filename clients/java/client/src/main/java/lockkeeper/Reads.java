package lockkeeper;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.ArrayList;
import java.util.List;
import lockkeeper.v1.ClaimRole;
import lockkeeper.v1.GetNameRequest;
import lockkeeper.v1.GetNameResponse;
import lockkeeper.v1.ListClaimsRequest;
import lockkeeper.v1.ListClaimsResponse;
import lockkeeper.v1.ListNamesRequest;
import lockkeeper.v1.ListNamesResponse;
import lockkeeper.v1.RefusalCode;
import lockkeeper.v1.WatchRequest;
import lockkeeper.v1.WatchResponse;

record Reads(Keeper keeper, String name) {
  interface Watcher {
    void onResponse(WatchResponse response) throws InterruptedException;
  }

  private interface Read<T> {
    T until(long endMs) throws InterruptedException;
  }

  NameInfo get() throws InterruptedException {
    var request = GetNameRequest.newBuilder().setName(name).build();
    return NameInfo.of(read("GetName", request, GetNameResponse.parser()).getName());
  }

  List<NameInfo> names() throws InterruptedException {
    List<NameInfo> all = new ArrayList<>();
    var request = ListNamesRequest.newBuilder().setPrefix(name);
    while (true) {
      var page = read("ListNames", request.build(), ListNamesResponse.parser());
      page.getNamesList().forEach(state -> all.add(NameInfo.of(state)));
      if (!page.getHasMore() || page.getNamesCount() == 0) return List.copyOf(all);
      request.setAfter(all.getLast().name());
    }
  }

  List<Participant> list(ClaimRole role) throws InterruptedException {
    return list(role, keeper.settings.connectTimeoutMs());
  }

  List<Participant> list(ClaimRole role, long limitMs) throws InterruptedException {
    return repeat(limitMs, endMs -> readPages(role, endMs));
  }

  private <T> T read(String method, MessageLite request, Parser<T> parser)
      throws InterruptedException {
    return repeat(
        keeper.settings.connectTimeoutMs(), endMs -> call(method, request, parser, endMs));
  }

  private <T> T repeat(long limitMs, Read<T> read) throws InterruptedException {
    long endMs = BootClock.nowMs() + limitMs;
    var outage = new WatchOutage(keeper, name);
    for (int failures = 0; ; failures++) {
      try {
        return read.until(endMs);
      } catch (LockkeeperException error) {
        // Retry an expired token once. NOT_HELD means that the previous page's last claim has left,
        // so list again.
        boolean mayPass =
            failures == 0 ? Requests.isPassing(error) : error.code() == ErrorCode.UNAVAILABLE;
        if (!mayPass && !error.is(RefusalCode.REFUSAL_CODE_NOT_HELD)) throw error;
        if (BootClock.nowMs() >= endMs) throw LockkeeperException.unavailable(error.getMessage());
        outage.pauseAfter(error);
      }
    }
  }

  void watch(Watcher watcher) throws InterruptedException {
    var request = WatchRequest.newBuilder().setName(name);
    var outage = new WatchOutage(keeper, name);
    boolean hasBegun = false;
    long history = 0;
    while (true) {
      boolean isInWatcher = false;
      try {
        var connection = connection(Waits.FOREVER_MS);
        // Start over if the cluster was replaced, because the old revisions mean nothing there.
        if (connection.history != history) request.clearAfterRevision();
        history = connection.history;
        try (var call = start(connection, "Watch", request.build(), WatchResponse.parser())) {
          keeper.endAtClose(call);
          while (true) {
            var response = call.next(Waits.FOREVER_MS);
            outage = null;
            isInWatcher = true;
            watcher.onResponse(response);
            isInWatcher = false;
            hasBegun = true;
            request.setAfterRevision(response.getRevision());
            call.resume();
          }
        }
      } catch (LockkeeperException error) {
        // A running watch ends when its bearer token expires, so retry with a new token.
        boolean mayPass =
            hasBegun ? Requests.isPassing(error) : error.code() == ErrorCode.UNAVAILABLE;
        if (isInWatcher || !mayPass) throw error;
        if (outage == null) outage = new WatchOutage(keeper, name);
        outage.pauseAfter(error);
      }
    }
  }

  private List<Participant> readPages(ClaimRole role, long endMs) throws InterruptedException {
    List<Participant> all = new ArrayList<>();
    var request = ListClaimsRequest.newBuilder().setName(name).setRole(role).setPageSize(1_000);
    while (true) {
      var page = call("ListClaims", request.build(), ListClaimsResponse.parser(), endMs);
      for (var claim : page.getClaimsList()) {
        all.add(Participant.of(claim));
        request.setAfter(claim.getId());
      }
      if (!page.getHasMore()) return List.copyOf(all);
    }
  }

  private <T> T call(String method, MessageLite request, Parser<T> parser, long endMs)
      throws InterruptedException {
    try (var call = start(connection(endMs), method, request, parser)) {
      return call.next(endMs - BootClock.nowMs());
    }
  }

  private NodeConnection connection(long endMs) throws InterruptedException {
    var session = keeper.session();
    var next = session.connection();
    if (Waits.isDone(next, Math.max(0, endMs - BootClock.nowMs()))) return Waits.resultNow(next);
    throw LockkeeperException.unavailable(
        "no node has replied in time" + session.route.describeFailures());
  }

  private <T> Call<T> start(
      NodeConnection connection, String method, MessageLite request, Parser<T> parser) {
    return new Call<>(connection, method, request, keeper.settings.authorization().get(), parser);
  }
}
