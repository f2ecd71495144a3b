package dongting;

import java.time.Duration;
import java.util.Optional;

/** Chooses one leader among the programs that campaign at a path. It is a lock with the leader's name as its value. */
public final class Election {
    /** What a leader does. It is interrupted if the leadership is lost. */
    @FunctionalInterface
    public interface Leader {
        /** Leads until it returns. The lock has the fencing token of this term. */
        void lead(Lock lock) throws Exception;
    }

    private final Mutex mutex;

    Election(Mutex mutex) {
        this.mutex = mutex;
    }

    /** Sets how long a leader that has died or is cut off blocks its successor. */
    public Election withLease(Duration length) {
        return new Election(mutex.withLease(length));
    }

    /** Waits to be elected, leads in this thread, and resigns. After a loss or an outage, it campaigns again. */
    public void campaign(String name, Leader leader) throws Exception {
        while (true) {
            try (Lock lock = awaitElection(name)) {
                try {
                    lock.whileHeld(() -> {
                        leader.lead(lock);
                        return null;
                    });
                    return;
                } catch (DongtingException failure) {
                    if (lock.isHeld()) {
                        throw failure;
                    }
                }
            }
        }
    }

    /** Returns the name of the current leader. */
    public Optional<String> leader() {
        return mutex.holder().map(Value::text);
    }

    private Lock awaitElection(String name) {
        while (true) {
            try {
                return mutex.withValue(Value.of(name)).acquire();
            } catch (DongtingException failure) {
                if (!failure.isOutage()) {
                    throw failure;
                }
                Transport.LOG.log(System.Logger.Level.WARNING, "the campaign of " + name + " waits: " + failure);
            }
        }
    }
}
