package lockkeeper.spring.internal;

import lockkeeper.Held;

/** The ways in which work reads something that is older than its lock, or commits after it. */
enum Mistake {
  OLD_ENTITIES(
      "the persistence context has entities from before the lock %s, so the transaction may"
          + " overwrite what an earlier holder has committed; set spring.jpa.open-in-view=false,"
          + " lock around the transaction, and load entities after join"),
  LATER_LOCK(
      "a transaction has loaded entities between its first lock and the lock %s, so it may"
          + " overwrite what an earlier holder has committed, also with lockkeeper.strict; take all"
          + " names in one claim around the transaction"),
  ENTITIES_OF_STEP(
      "the transaction of a step of Spring Batch has entities from before the lock %s, and its"
          + " queries return them unchanged, so it may overwrite what an earlier holder has"
          + " committed, also with lockkeeper.strict; under the lock, read and write in a"
          + " @Transactional method, and let the step load only ids"),
  EARLY_RELEASE(
      "the lock %s was released inside a transaction, so the next holder may not see its writes;"
          + " lock around the transaction. A registry can also keep its locks"
          + " (lockkeeper.registry.hold-until-transaction-ends), which is safe only at the"
          + " isolation level read committed, and without JPA"),
  OLD_SNAPSHOT(
      "the lock %s was taken inside a transaction whose snapshot may be older than it; lock around"
          + " the transaction (for a job, with @EnableSchedulerLock(order = 0)), or use the"
          + " isolation level read committed"),
  OTHER_DATA_SOURCE(
      "the lock %s was joined inside a transaction on another data source, which this join does"
          + " not fence; run the transactions one after the other, each with the TransactionFence"
          + " of its own data source");

  private final String message;

  Mistake(String message) {
    this.message = message;
  }

  String describe(Held lock) {
    return message.formatted('"' + String.join("\", \"", lock.names()) + '"');
  }
}
