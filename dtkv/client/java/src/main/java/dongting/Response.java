package dongting;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.net.http.HttpResponse;

/** A node's answer. A sealed error means that no copy of a numbered request has taken effect, or ever will. */
record Response(int status, byte[] bytes, boolean isSealed, boolean isFirstAttempt) {
    static Response of(HttpResponse<byte[]> http, boolean isFirstAttempt) {
        boolean isSealed = http.headers().firstValue("Dongting-Sealed").isPresent();
        return new Response(http.statusCode(), http.body(), isSealed, isFirstAttempt);
    }

    String body() {
        return new String(bytes, UTF_8);
    }

    Packed packed() {
        return new Packed(check().bytes);
    }

    boolean isOk() {
        return status < 300;
    }

    boolean is(String code) {
        return !isOk() && code.equals(Json.text(error(), "error"));
    }

    Response check() {
        if (!isOk()) {
            throw exception();
        }
        return this;
    }

    JsonObject json() {
        return check().bytes.length == 0 ? new JsonObject() : JsonParser.parseString(body()).getAsJsonObject();
    }

    JsonObject error() {
        try {
            if (JsonParser.parseString(body()) instanceof JsonObject object && object.has("outcome")) {
                return object;
            }
        } catch (JsonParseException notFromANode) {
            Transport.LOG.log(System.Logger.Level.DEBUG, "the body of an error is not JSON", notFromANode);
        }
        return Json.object("error", "ERROR", "text", "HTTP status " + status + " from a server that is not a node",
                "outcome", status >= 500 ? "unknown" : "not done");
    }

    boolean mayHaveTakenEffect() {
        return !"not done".equals(Json.text(error(), "outcome"));
    }

    DongtingException exception() {
        JsonObject error = error();
        StringBuilder message = new StringBuilder(Json.text(error, "text"));
        for (String field : new String[] {"detail", "hint"}) {
            if (Json.text(error, field) != null) {
                message.append("; ").append(Json.text(error, field));
            }
        }
        return new DongtingException(Json.text(error, "error"), message.toString());
    }
}
