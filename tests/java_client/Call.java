import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dongting.KeyPath;
import dongting.Message;
import dongting.Value;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** A line of the suite, and the conversions between its spelling and the client's types. */
record Call(JsonObject json) {
    boolean has(String name) {
        return json.has(name) && !json.get(name).isJsonNull();
    }

    String text(String name) {
        return json.get(name).getAsString();
    }

    long number(String name) {
        return json.get(name).getAsLong();
    }

    boolean flag(String name) {
        return has(name) && json.get(name).getAsBoolean();
    }

    Duration millis(String name) {
        return Duration.ofMillis(number(name));
    }

    List<JsonElement> list(String name) {
        return has(name) ? json.getAsJsonArray(name).asList() : List.of();
    }

    Value value(String name) {
        return toValue(json.get(name));
    }

    KeyPath path() {
        return toPath(json.get("path"));
    }

    Message[] messages() {
        return list("messages").stream().map(Call::toMessage).toArray(Message[]::new);
    }

    static Value toValue(JsonElement text) {
        return text.isJsonNull() ? null : Value.of(text.getAsString().getBytes(ISO_8859_1));
    }

    static KeyPath toPath(JsonElement dotted) {
        KeyPath path = KeyPath.ROOT;
        for (String name : dotted.getAsString().split("\\.", -1)) {
            path = path.child(Value.of(name.getBytes(ISO_8859_1)));
        }
        return path;
    }

    private static Message toMessage(JsonElement message) {
        if (!(message instanceof JsonArray parts)) {
            return Message.of(toValue(message));
        }
        return new Message(toValue(parts.get(0)), toValue(parts.get(1)), parts.get(2).getAsJsonArray().asList().stream()
                .map(JsonElement::getAsJsonArray)
                .map(header -> new Message.Header(toValue(header.get(0)), toValue(header.get(1)))).toList());
    }

    static String show(Value value) {
        return value == null ? null : new String(value.bytes(), ISO_8859_1);
    }

    static String show(KeyPath path, int skippedNames) {
        return path.names().stream().skip(skippedNames).map(Call::show).collect(Collectors.joining("."));
    }

    static Object show(Message message) {
        if (message.key() == null && message.headers().isEmpty()) {
            return show(message.value());
        }
        return Arrays.asList(show(message.value()), show(message.key()), message.headers().stream()
                .map(header -> Arrays.asList(show(header.name()), show(header.value()))).toList());
    }
}
