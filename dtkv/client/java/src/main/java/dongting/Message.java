package dongting;

import com.google.gson.JsonObject;
import java.util.ArrayList;
import java.util.List;

/** A message of a topic. Its value and its key may be null. */
public record Message(Value value, Value key, List<Header> headers) {
    /** A header. Names may repeat, and the value may be null. */
    public record Header(Value name, Value value) {
    }

    /** Copies the headers. */
    public Message {
        headers = List.copyOf(headers);
    }

    /** Returns a message that has only a value. */
    public static Message of(Value value) {
        return new Message(value, null, List.of());
    }

    /** Returns a message that has only a text. */
    public static Message of(String text) {
        return of(Value.of(text));
    }

    /** Returns this message with a key. */
    public Message withKey(String text) {
        return new Message(value, Value.of(text), headers);
    }

    static Message unpack(Packed page) {
        Value key = page.value();
        Value value = page.value();
        List<Header> headers = new ArrayList<>();
        for (long left = page.number(); left > 0; left--) {
            headers.add(new Header(page.value(), page.value()));
        }
        return new Message(value, key, headers);
    }

    static Message fromJson(JsonObject json) {
        List<Header> headers = Json.list(json, "headers",
                header -> new Header(Value.fromJson(header.get("name")), Value.fromJson(header.get("value"))));
        return new Message(Value.fromJson(json.get("value")), Value.fromJson(json.get("key")), headers);
    }

    JsonObject toJson() {
        if (key == null && headers.isEmpty()) {
            return Json.object("value", value);
        }
        return Json.object("value", value, "key", key, "headers",
                headers.stream().map(header -> Json.object("name", header.name, "value", header.value)).toList());
    }
}
