package dongting;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializer;
import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import com.google.gson.JsonSerializer;
import com.google.gson.JsonSyntaxException;
import com.google.gson.ToNumberPolicy;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** Converts the user's objects to and from JSON. It refuses what Gson would silently change or leave out. */
final class Mapper {
    static final Gson GSON = build();

    private Mapper() {
    }

    static String toJson(Object object) {
        checkClasses(object, Collections.newSetFromMap(new IdentityHashMap<>()));
        return GSON.toJson(object);
    }

    private static Gson build() {
        GsonBuilder builder = new GsonBuilder().disableHtmlEscaping().serializeNulls()
                .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE);
        JsonDeserializer<?> exact = (json, type, context) -> readExactly(json, type);
        builder.registerTypeHierarchyAdapter(Enum.class, exact);
        for (Type type : List.of(boolean.class, Boolean.class, byte.class, Byte.class, short.class, Short.class)) {
            builder.registerTypeAdapter(type, exact);
        }
        storeAsText(builder, Instant.class, Instant::parse);
        storeAsText(builder, Duration.class, Duration::parse);
        return builder.create();
    }

    private static <T> void storeAsText(GsonBuilder builder, Class<T> type, Function<String, T> parser) {
        JsonSerializer<T> writer = (value, declared, context) -> new JsonPrimitive(value.toString());
        JsonDeserializer<T> reader = (json, declared, context) -> parser.apply(json.getAsString());
        builder.registerTypeAdapter(type, writer).registerTypeAdapter(type, reader);
    }

    /** Gson reads "yes" as false, 200 as the byte -56, and an unknown constant as null. */
    private static Object readExactly(JsonElement json, Type type) {
        Object value = Json.GSON.fromJson(json, type);
        if (value instanceof Enum || value != null && value.toString().equalsIgnoreCase(json.getAsString())) {
            return value;
        }
        throw new JsonSyntaxException(json + " is not a value of the type " + type.getTypeName());
    }

    /** Gson writes null for an object of an anonymous or local class, at any depth, and asks no adapter first. */
    private static void checkClasses(Object object, Set<Object> seen) {
        if (object == null || object instanceof Enum || !seen.add(object)) {
            return;
        }
        Class<?> type = object.getClass();
        if (type.isAnonymousClass() || type.isLocalClass() && !type.isRecord()) {
            throw new IllegalArgumentException("cannot convert the anonymous or local class " + type.getName()
                    + " to JSON; use a record, a member class or a plain collection");
        }
        parts(object).forEach(part -> checkClasses(part, seen));
    }

    private static Collection<?> parts(Object object) {
        if (object instanceof Map<?, ?> map) {
            return map.values();
        }
        if (object instanceof Object[] array) {
            return Arrays.asList(array);
        }
        return object instanceof Collection<?> items ? items : fieldValues(object);
    }

    private static List<Object> fieldValues(Object object) {
        List<Object> values = new ArrayList<>();
        for (Class<?> type = object.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                boolean isSkipped = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) != 0;
                try {
                    if (!isSkipped && !field.isSynthetic() && field.trySetAccessible()) {
                        values.add(field.get(object));
                    }
                } catch (IllegalAccessException impossible) {
                    throw new AssertionError(impossible);
                }
            }
        }
        return values;
    }
}
