package dongting;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import java.net.URLEncoder;
import java.time.Duration;

/** A request to any node. The target follows "/v1/", and the node may hold the request for {@code hold}. */
record Request(String method, String target, byte[] body, Duration hold, boolean isNumbered) {
    static Request get(String target) {
        return new Request("GET", target, new byte[0], Duration.ZERO, false);
    }

    static Request post(String target, JsonElement body) {
        return of("POST", target, body);
    }

    static Request of(String method, String target, JsonElement body) {
        return new Request(method, target, body == null ? new byte[0] : body.toString().getBytes(UTF_8),
                Duration.ZERO, false);
    }

    /** Adds a parameter, unless its value is null. */
    Request with(String name, Object value) {
        if (value == null) {
            return this;
        }
        String parameter = name + "=" + URLEncoder.encode(value.toString(), UTF_8).replace("+", "%20");
        return new Request(method, target + separator() + parameter, body, hold, isNumbered);
    }

    Request holding(Duration wait) {
        return new Request(method, target, body, wait, isNumbered);
    }

    Request numbered(KeyPath marker, long sequence) {
        String number = "once=" + marker.url() + "&sequence=" + sequence;
        return new Request(method, target + separator() + number, body, hold, true);
    }

    private String separator() {
        return target.contains("?") ? "&" : "?";
    }
}
