package dongting;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.util.Arrays;
import java.util.Base64;
import java.util.Objects;

/** Immutable bytes: the value of a key, or a part of a message. */
public final class Value {
    private final byte[] bytes;

    private Value(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Copies bytes. */
    public static Value of(byte[] bytes) {
        return new Value(bytes.clone());
    }

    /** Encodes text as UTF-8. */
    public static Value of(String text) {
        if (!UTF_8.newEncoder().canEncode(text)) {
            throw new IllegalArgumentException("the text has an unpaired surrogate, which UTF-8 cannot encode");
        }
        return new Value(text.getBytes(UTF_8));
    }

    /** Encodes an object, such as a record, as JSON. */
    public static Value json(Object object) {
        return of(Mapper.toJson(Objects.requireNonNull(object)));
    }

    /** Returns a copy of the bytes. */
    public byte[] bytes() {
        return bytes.clone();
    }

    /** Decodes the bytes as UTF-8. */
    public String text() {
        return new String(bytes, UTF_8);
    }

    /** Decodes the bytes as JSON. */
    public <T> T as(Class<T> type) {
        return Mapper.GSON.fromJson(text(), type);
    }

    static Value owning(byte[] bytes) {
        return bytes == null ? null : new Value(bytes);
    }

    static Value fromJson(JsonElement json) {
        if (!(json instanceof JsonObject object)) {
            return null;
        }
        String text = Json.text(object, "text");
        return new Value(text != null ? text.getBytes(UTF_8) : Base64.getDecoder().decode(Json.text(object, "base64")));
    }

    JsonElement toJson() {
        for (byte b : bytes) {
            if (b < ' ' || b == '"' || b == '\\') { // Not ASCII, or escapes could exceed the limit of a request.
                return Json.object("base64", Base64.getEncoder().encodeToString(bytes));
            }
        }
        return new JsonPrimitive(text());
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Value value && Arrays.equals(bytes, value.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public String toString() {
        return text();
    }
}
