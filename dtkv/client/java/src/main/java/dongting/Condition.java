package dongting;

import com.google.gson.JsonObject;
import java.util.Objects;

/** A condition of a transaction. */
public final class Condition {
    final JsonObject json;

    private Condition(KeyPath path, String field, Object expected) {
        json = Json.object("path", path.url(), field, Objects.requireNonNull(expected));
    }

    /** The path exists. */
    public static Condition exists(KeyPath path) {
        return new Condition(path, "exists", true);
    }

    /** The path does not exist. */
    public static Condition absent(KeyPath path) {
        return new Condition(path, "exists", false);
    }

    /** The key has this value. */
    public static Condition hasValue(KeyPath path, Value value) {
        return new Condition(path, "value", value);
    }

    /** The key has not been written since the item was read. */
    public static Condition unchanged(Item item) {
        return new Condition(item.path(), "index", positive(item.index(), "index"));
    }

    /** The lock is held with this fencing token. */
    public static Condition locked(KeyPath lock, long token) {
        return new Condition(lock, "lock", positive(token, "fencing token"));
    }

    /** The topic's next message gets this offset. */
    public static Condition endsAt(KeyPath topic, long offset) {
        return new Condition(topic, "end", offset);
    }

    /** The consumer exists, and is at this offset. */
    public static Condition positionIs(KeyPath topic, String consumer, long offset) {
        return new Condition(topic.child(consumer), "position", offset);
    }

    static String positive(long number, String what) {
        if (number < 1) {
            throw new IllegalArgumentException("the " + what + " must be at least 1, but is " + number);
        }
        return Long.toString(number);
    }
}
