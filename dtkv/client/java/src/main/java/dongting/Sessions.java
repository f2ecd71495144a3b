package dongting;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** A small pool of sessions that hold nothing. It saves two writes for each lock. Unused ones expire. */
final class Sessions {
    private static final int MOST_IDLE = 16;

    private final Transport transport;
    private final BlockingQueue<Session> idle = new LinkedBlockingQueue<>(MOST_IDLE);

    Sessions(Transport transport) {
        this.transport = transport;
    }

    Session take(Duration ttl, Deadline wait) {
        idle.removeIf(session -> !session.isReusable());
        for (Session session : idle) {
            if (session.ttl.equals(ttl) && idle.remove(session)) {
                return session;
            }
        }
        return new Session(transport, ttl, wait);
    }

    /** Takes back a session that is known to hold and await nothing. */
    void giveBack(Session session) {
        if (!session.isReusable() || !idle.offer(session)) {
            session.close();
        }
    }
}
