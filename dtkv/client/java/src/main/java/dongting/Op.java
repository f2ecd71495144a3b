package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;

/**
 * An operation, for a transaction or for {@link Dongting#run}.
 *
 * @param <T> the type of its result
 */
public final class Op<T> {
    final JsonObject json;
    /** Null if the operation has no result. */
    final Function<JsonObject, T> reader;

    Op(String verb, KeyPath path, Function<JsonObject, T> reader, Object... fields) {
        this.reader = reader;
        json = Json.object(fields);
        json.addProperty("do", verb);
        json.addProperty("path", path.url());
    }

    /** Reads a key or a directory. */
    public static Op<Optional<Item>> get(KeyPath path) {
        return new Op<>("get", path, result ->
                result.get("item") instanceof JsonObject item ? Optional.of(Item.fromJson(item)) : Optional.empty());
    }

    /** Writes a key, and creates missing parent directories. */
    public static Op<Void> put(KeyPath path, String text) {
        return put(path, Value.of(text));
    }

    /** Writes a key, and creates missing parent directories. */
    public static Op<Void> put(KeyPath path, Value value) {
        return new Op<>("put", path, null, "value", Objects.requireNonNull(value));
    }

    /** Writes a temporary key. */
    public static Op<Void> put(KeyPath path, Value value, Duration ttl) {
        return new Op<>("put", path, null, "value", Objects.requireNonNull(value), "ttl_ms", Json.millis(ttl));
    }

    /** Restarts the time to live of a temporary key. */
    public static Op<Void> renew(KeyPath path, Duration ttl) {
        return new Op<>("renew", path, null, "ttl_ms", Json.millis(ttl));
    }

    /** Deletes a key or an empty directory, which must exist. */
    public static Op<Void> delete(KeyPath path) {
        return new Op<>("delete", path, null);
    }

    /** Deletes a key or an empty directory, if it exists. */
    public static Op<Void> deleteIfExists(KeyPath path) {
        return new Op<>("delete", path, null, "absent_ok", true);
    }

    /** Deletes a path with everything below it, if it exists. */
    public static Op<Void> deleteRecursively(KeyPath path) {
        return new Op<>("delete", path, null, "recursive", true, "absent_ok", true);
    }

    /** Adds to a decimal number, which starts at 0. The result is the sum. */
    public static Op<Long> increment(KeyPath path, long by) {
        return new Op<>("increment", path, result -> Json.number(result, "sum"), "by", by);
    }

    /** Publishes messages atomically. The result is the offset of the first. */
    public static Op<Long> publish(KeyPath topic, Message... messages) {
        return new Op<>("publish", topic, result -> Json.number(result, "offset"), "messages", toJson(messages));
    }

    /** Sets or replaces a timer, which publishes the messages later. */
    public static Op<Void> setTimer(KeyPath topic, String name, When when, Message... messages) {
        Op<Void> op = new Op<>("timer_set", timer(topic, name), null, "messages", toJson(messages));
        op.json.asMap().putAll(when.json.asMap());
        return op;
    }

    /** Cancels a timer. The result is false if it has fired, or did not exist. */
    public static Op<Boolean> cancelTimer(KeyPath topic, String name) {
        return new Op<>("timer_cancel", timer(topic, name), result -> Json.flag(result, "existed"));
    }

    /** Creates or moves a consumer. The offset is that of the next message to read. */
    public static Op<Void> setPosition(KeyPath topic, String consumer, long offset) {
        return new Op<>("position", topic.child(consumer), null, "offset", offset);
    }

    private static KeyPath timer(KeyPath topic, String name) {
        return topic.child("@timers").child(name);
    }

    private static List<JsonObject> toJson(Message... messages) {
        if (messages.length == 0) {
            throw new IllegalArgumentException("give at least one message");
        }
        return Arrays.stream(messages).map(Message::toJson).toList();
    }
}
