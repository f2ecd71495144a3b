package dongting;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/** Builds request bodies and reads responses. */
final class Json {
    static final Gson GSON = new GsonBuilder().disableHtmlEscaping().create();

    private Json() {
    }

    /** Takes names and values in turn. */
    static JsonObject object(Object... fields) {
        JsonObject object = new JsonObject();
        for (int i = 0; i < fields.length; i += 2) {
            object.add((String) fields[i], element(fields[i + 1]));
        }
        return object;
    }

    private static JsonElement element(Object field) {
        if (field instanceof List<?> list) {
            JsonArray array = new JsonArray();
            list.forEach(item -> array.add(element(item)));
            return array;
        }
        if (field instanceof Value value) {
            return value.toJson();
        }
        return field instanceof JsonElement element ? element : GSON.toJsonTree(field);
    }

    /** Returns null for a field that is null or missing. */
    static String text(JsonObject object, String name) {
        JsonElement field = object.get(name);
        return field == null || field.isJsonNull() ? null : field.getAsString();
    }

    static long number(JsonObject object, String name) {
        return object.get(name).getAsLong();
    }

    static boolean flag(JsonObject object, String name) {
        return "true".equals(text(object, name));
    }

    static <T> List<T> list(JsonObject object, String name, Function<JsonObject, T> reader) {
        return object.getAsJsonArray(name).asList().stream().map(JsonElement::getAsJsonObject).map(reader).toList();
    }

    /** Refuses zero, which must never come to mean "no limit". */
    static long millis(Duration duration) {
        if (duration.toMillis() < 1) {
            throw new IllegalArgumentException("the duration must be at least a millisecond, but is " + duration);
        }
        return duration.toMillis();
    }
}
