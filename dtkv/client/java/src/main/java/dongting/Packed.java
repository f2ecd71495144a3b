package dongting;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Reads a page that was requested with the parameter {@code packed}: a line of JSON, and then the items. */
final class Packed {
    private final ByteBuffer rest;
    private final JsonObject head;

    Packed(byte[] body) {
        rest = ByteBuffer.wrap(body);
        int length = 0;
        while (rest.get() != '\n') {
            length++;
        }
        head = JsonParser.parseString(new String(body, 0, length, UTF_8)).getAsJsonObject();
    }

    JsonObject head() {
        return head;
    }

    boolean hasMore() {
        return rest.hasRemaining();
    }

    long number() {
        return rest.getLong();
    }

    /** Returns null for null. */
    byte[] bytes() {
        int length = rest.getInt();
        int start = rest.position();
        return length == -1 ? null : Arrays.copyOfRange(rest.array(), start, rest.position(start + length).position());
    }

    Value value() {
        return Value.owning(bytes());
    }
}
