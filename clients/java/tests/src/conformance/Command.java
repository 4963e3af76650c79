package conformance;

import com.google.gson.JsonElement;
import com.google.gson.annotations.SerializedName;
import java.util.List;

/** One line of the driver's input. test/clients/driver.ts describes the fields. */
record Command(
    int id,
    String op,
    int call,
    String addresses,
    long ttlMs,
    long connectTimeoutMs,
    String name,
    List<String> also,
    boolean shared,
    @SerializedName("try") boolean isTry,
    long waitMs,
    long minHoldMs,
    long token,
    int permits,
    int capacity,
    String value,
    boolean pauses,
    boolean fails,
    String ends,
    String url,
    String sql,
    JsonElement result,
    String json,
    String fingerprint,
    long lockDelayMs,
    long maxHoldMs,
    String owner,
    boolean reentrant,
    int priority,
    String cron,
    String timeZone,
    long everyMs,
    long atMostMs,
    long atLeastMs,
    boolean queues,
    Boolean strict,
    String label,
    boolean lazy,
    boolean ownTransaction,
    boolean reports) {}
