package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Deque;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedDeque;

/** Numbers writes, so that they are safe to repeat. Each concurrent write has its own marker. */
final class Markers {
    static final Duration LIFETIME = Duration.ofHours(1);

    private record Marker(KeyPath path, long sequence) {
    }

    private final Transport transport;
    // Last in, first out: a sequential caller keeps its marker, so its next write fences one that it gave up.
    private final Deque<Marker> idle = new ConcurrentLinkedDeque<>();
    private volatile KeyPath directory;

    Markers(Transport transport, KeyPath directory) {
        this.transport = transport;
        this.directory = directory;
    }

    JsonObject write(Request request) {
        return write(request, transport.deadline(request));
    }

    JsonObject write(Request request, Deadline deadline) {
        Marker marker = idle.pollFirst();
        if (marker == null) {
            marker = new Marker(directory(deadline).child(UUID.randomUUID().toString()), 1);
        }
        try {
            Request numbered = request.numbered(marker.path, marker.sequence).with("once_ttl_ms", LIFETIME.toMillis());
            Response response = transport.send(numbered, deadline);
            if (response.status() == 403 && !response.isSealed()) {
                throw new DongtingException(Json.text(response.error(), "error"), "cannot write the marker "
                        + marker.path + ", which makes writes safe to repeat. Grant read and write on " + directory
                        + ", or pass another directory to the builder's markers(). The node said: "
                        + response.exception().getMessage());
            }
            return response.json();
        } finally {
            idle.addFirst(new Marker(marker.path, marker.sequence + 1));
        }
    }

    private KeyPath directory(Deadline deadline) {
        if (directory == null) {
            String principal = Json.text(transport.send(Request.get("self"), deadline).json(), "principal");
            directory = principal == null ? KeyPath.of("once") : KeyPath.of("once", principal);
        }
        return directory;
    }
}
