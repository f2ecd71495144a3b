package dongting;

import com.google.gson.JsonObject;

/**
 * A key or a directory, whose value is null. {@code kind} is as in the HTTP API, {@code version} counts the writes,
 * and {@code index} is the log index of the last one.
 */
public record Item(KeyPath path, String kind, Value value, long version, long index) {
    static Item unpack(KeyPath directory, Packed page) {
        return new Item(directory.below(page.bytes()), page.value().text(), page.value(), page.number(), page.number());
    }

    static Item fromJson(JsonObject json) {
        return new Item(KeyPath.fromUrl(Json.text(json, "path")), Json.text(json, "kind"),
                Value.fromJson(json.get("value")), Json.number(json, "version"), Json.number(json, "index"));
    }
}
