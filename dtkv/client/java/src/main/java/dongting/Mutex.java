package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/** A distributed lock. Each acquisition is a contender of its own, so it is not reentrant and excludes threads too. */
public final class Mutex {
    private final Dongting client;
    private final KeyPath path;
    private final Duration lease;
    private final Value value;

    Mutex(Dongting client, KeyPath path, Duration lease, Value value) {
        this.client = client;
        this.path = path;
        this.lease = lease;
        this.value = value;
    }

    /** Sets how long the lock outlives a holder that has died or is cut off, from a second to a day. */
    public Mutex withLease(Duration length) {
        return new Mutex(client, path, Duration.ofMillis(Json.millis(length)), value);
    }

    /** Sets what others see in {@link #holder}. */
    public Mutex withValue(Value shown) {
        return new Mutex(client, path, lease, Objects.requireNonNull(shown));
    }

    /** Waits in the lock's queue until it is granted. */
    public Lock acquire() {
        return tryAcquire(Deadline.FOREVER).orElseThrow();
    }

    /** Returns nothing if somebody else still has the lock after the wait, which may be zero. */
    public Optional<Lock> tryAcquire(Duration wait) {
        Deadline deadline = Deadline.after(wait);
        while (true) {
            Session session = client.sessions.take(lease, deadline);
            Runnable unregister = client.others.register(session::close);
            try {
                Response response = contend(session, deadline);
                if (response != null && response.isOk()) {
                    return Optional.of(new Lock(client, path, session, Json.number(response.json(), "token")));
                }
                if (response != null) {
                    leave(session, deadline);
                    return Optional.empty();
                }
            } catch (RuntimeException failure) {
                // The lock may have been granted at the same moment.
                if (failure instanceof DongtingException known && known.isOutage()) {
                    Background.THREADS.execute(session::close);
                } else {
                    session.close();
                }
                throw failure;
            } finally {
                unregister.run();
            }
        }
    }

    /** Returns the value of the current holder, which is empty if the holder has given none. */
    public Optional<Value> holder() {
        Response response = client.transport.send(Request.get("locks/" + path.url()));
        if (response.is("NOT_FOUND")) {
            return Optional.empty();
        }
        return Json.list(response.json(), "items", lock -> lock).stream()
                .filter(lock -> path.equals(KeyPath.fromUrl(Json.text(lock, "path"))))
                .flatMap(lock -> Json.list(lock, "contenders", contender -> contender).stream())
                .filter(contender -> Json.flag(contender, "holds"))
                .findFirst()
                .map(first -> Objects.requireNonNullElse(Value.fromJson(first.get("value")), Value.of("")));
    }

    /** Returns the grant, or LOCK_BY_OTHER at the deadline, or null if the session has ended. */
    private Response contend(Session session, Deadline deadline) {
        while (session.keepAlive(deadline)) {
            Duration hold = Deadline.min(deadline.within(Transport.POLL).left(), lease.dividedBy(3));
            JsonObject body = Json.object("do", "acquire", "session", session.id, "value", value,
                    "wait_ms", hold.toMillis());
            Request request = Request.post("locks/" + path.url(), body).holding(hold);
            Response response = session.send(request, client.transport.deadline(request, deadline));
            if (response.is("SESSION_UNKNOWN")) {
                return null;
            }
            if (!response.is("LOCK_BY_OTHER")) {
                response.check();
                return session.keepAlive(deadline) ? response : null;
            }
            if (deadline.hasPassed()) {
                return response;
            }
        }
        return null;
    }

    private void leave(Session session, Deadline deadline) {
        Request withdraw = Request.post("locks/" + path.url(), Json.object("do", "withdraw", "session", session.id));
        if (session.send(withdraw, client.transport.deadline(withdraw, deadline)).isOk()) {
            client.sessions.giveBack(session);
        } else {
            session.close();
        }
    }
}
