package lockkeeper.spring.boot;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code lockkeeper.*} properties. Spring also binds the {@code LOCKKEEPER_*} variables to
 * them. No property is named token, because {@code LOCKKEEPER_TOKEN} is the fencing token of a
 * command that runs under a lock.
 *
 * @param enabled Whether to create the beans of Lockkeeper.
 * @param addresses Some nodes, as host:port.
 * @param ttl How long locks survive without a renewal.
 * @param connectTimeout Limit for opening a session, for reads, and for calls that do not wait.
 * @param lazy Whether the application starts without a cluster, and connects at the first use.
 * @param label What operators see of this client.
 * @param tls Directory with ca.crt, tls.crt and tls.key.
 * @param authToken Bearer token.
 * @param authTokenFile File with a bearer token. It takes precedence over the token.
 * @param guard Fenced transactions.
 * @param shedlock The provider for ShedLock.
 * @param registry The registry for Spring Integration.
 */
@ConfigurationProperties("lockkeeper")
public record LockkeeperProperties(
    @DefaultValue("false") boolean enabled,
    @DefaultValue List<String> addresses,
    @DefaultValue("10s") Duration ttl,
    @DefaultValue("5s") Duration connectTimeout,
    @DefaultValue("true") boolean lazy,
    String label,
    String tls,
    String authToken,
    String authTokenFile,
    @DefaultValue Guard guard,
    @DefaultValue Shedlock shedlock,
    @DefaultValue Registry registry) {
  /** Returns a description without the credentials. */
  @Override
  public String toString() {
    return "lockkeeper at " + addresses;
  }

  /**
   * The properties {@code lockkeeper.guard.*}.
   *
   * @param install Whether to create the table lockkeeper_fences if it is missing.
   * @param idleTimeout How long a fenced transaction may be idle before PostgreSQL ends it.
   */
  public record Guard(
      @DefaultValue("true") boolean install, @DefaultValue("10s") Duration idleTimeout) {}

  /**
   * The properties {@code lockkeeper.shedlock.*}.
   *
   * @param prefix Text before the name of each job.
   * @param minLockAtLeastFor Minimum for lockAtLeastFor of all jobs.
   * @param shutdownTimeout How long a shutdown waits for jobs that have a lock.
   */
  public record Shedlock(
      @DefaultValue("") String prefix,
      @DefaultValue("0s") Duration minLockAtLeastFor,
      @DefaultValue("30s") Duration shutdownTimeout) {}

  /**
   * The properties {@code lockkeeper.registry.*}.
   *
   * @param prefix Text before each key.
   */
  public record Registry(@DefaultValue("") String prefix) {}
}
