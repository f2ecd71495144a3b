package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/** The session of one contender for a lock. Its lease counts from when the last successful renewal was sent. */
final class Session {
    final Duration ttl;
    final String id;
    private final Transport transport;
    /** Requests of which a copy may still arrive, even after the lock's release. */
    private final AtomicInteger strays = new AtomicInteger();
    private volatile long renewedAt = System.nanoTime();

    Session(Transport transport, Duration ttl, Deadline wait) {
        this.transport = transport;
        this.ttl = ttl;
        JsonObject open = Json.object("do", "open", "ttl_ms", ttl.toMillis());
        id = Json.text(transport.sendWithin(Request.post("sessions", open), wait).json(), "session");
    }

    Deadline renewalTime() {
        return new Deadline(renewedAt + ttl.toNanos() / 3);
    }

    /** It is a little early, because the node's clock may run faster. */
    Deadline expiry() {
        return new Deadline(renewedAt + ttl.toNanos() / 100 * 98);
    }

    boolean isReusable() {
        return strays.get() == 0 && !expiry().hasPassed();
    }

    Response send(Request request, Deadline deadline) {
        strays.incrementAndGet();
        Response response = transport.send(request, deadline);
        if (response.isFirstAttempt()) {
            strays.decrementAndGet();
        }
        return response;
    }

    Response renew(Request request, Deadline deadline) {
        long sentAt = System.nanoTime();
        Response response = send(request, deadline);
        if (response.isOk()) {
            renewedAt = sentAt;
        }
        return response;
    }

    /** Renews the session if that is due, and returns false if it has ended. */
    boolean keepAlive(Deadline wait) {
        if (!renewalTime().hasPassed()) {
            return true;
        }
        Request request = Request.post("sessions/" + id, Json.object("do", "renew"));
        Response response = renew(request, transport.deadline(request, wait));
        return response.status() != 404 && response.check().isOk();
    }

    void close() {
        Request request = Request.of("DELETE", "sessions/" + id, null);
        Background.cleanUp(() -> transport.send(request, transport.deadline(request).within(Transport.SLACK)));
    }
}
