import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;

/** The management calls with which cases prepare and inspect topics. The client has none, so these use plain HTTP. */
final class Admin {
    private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private Admin() {
    }

    static Object perform(String url, Call call) {
        String topic = call.text("path").replace('.', '/');
        String queue = url + "/v1/queues/" + topic + "/" + (call.has("consumer") ? call.text("consumer") : "");
        JsonObject settings = call.json().deepCopy();
        List.of("id", "do", "client", "path", "consumer").forEach(settings::remove);
        return switch (call.text("do")) {
            case "topic_trim" -> Map.of("count", send("DELETE",
                    url + "/v1/messages/" + topic + "?before=" + call.text("offset"), "").get("deleted"));
            case "queue_add" -> send("PUT", queue, settings.toString());
            case "queue_remove" -> send("DELETE", queue, "");
            case "queue_get" -> flatten(send("GET", queue, ""));
            default -> throw new UnsupportedOperationException(call.text("do"));
        };
    }

    private static JsonObject flatten(JsonObject consumer) {
        JsonObject queue = consumer.getAsJsonObject("queue");
        queue.add("missed", consumer.get("missed"));
        queue.add("waiting", queue.get("waiting_takes"));
        return queue;
    }

    private static JsonObject send(String method, String url, String body) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(url)).header("Content-Type", "application/json")
                .method(method, HttpRequest.BodyPublishers.ofString(body)).build();
        HttpResponse<String> response = HTTP.sendAsync(request, HttpResponse.BodyHandlers.ofString()).join();
        JsonObject json = JsonParser.parseString(response.body().isEmpty() ? "{}" : response.body()).getAsJsonObject();
        if (response.statusCode() >= 300) {
            throw new Actor.Refusal(json.get("error").getAsString());
        }
        return json;
    }
}
