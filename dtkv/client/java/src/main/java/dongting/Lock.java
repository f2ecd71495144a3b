package dongting;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** A lock that has been granted. It is renewed in the background until it is closed or lost. */
public final class Lock implements AutoCloseable {
    private final Dongting client;
    private final KeyPath path;
    private final Session session;
    private final long token;
    private final Runnable unregister;
    /** True after a loss, and false after a release. */
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
    private boolean isClosed;

    Lock(Dongting client, KeyPath path, Session session, long token) {
        this.client = client;
        this.path = path;
        this.session = session;
        this.token = token;
        unregister = client.others.register(() -> {
            ended.complete(true);
            release();
        });
        Background.THREADS.execute(this::renew);
    }

    /** Returns the fencing token, which is higher for each later holder. */
    public long token() {
        return token;
    }

    /** Returns the condition that makes a transaction fail once the lock is lost. */
    public Condition fence() {
        return Condition.locked(path, token);
    }

    /** Asks the clock too, so it is false at once after a long pause of the process. It never turns true again. */
    public boolean isHeld() {
        if (session.expiry().hasPassed()) {
            ended.complete(true);
        }
        return !ended.isDone();
    }

    /** Completes if the lock is lost, or its client is closed. It never completes after a release. */
    public CompletableFuture<Void> lost() {
        if (!isHeld() && ended.join()) {
            return CompletableFuture.completedFuture(null);
        }
        return ended.thenComposeAsync(
                isLost -> isLost ? CompletableFuture.completedFuture(null) : new CompletableFuture<Void>(),
                Background.THREADS);
    }

    /** Runs work in this thread. If the lock ends first, the work is interrupted and this throws {@code FENCED}. */
    public <T> T whileHeld(Callable<T> work) throws Exception {
        FutureTask<T> task = new FutureTask<>(work);
        ended.thenRun(() -> task.cancel(true));
        if (isHeld()) {
            task.run();
        }
        if (task.isCancelled() || !isHeld()) {
            Thread.interrupted(); // The exception takes the place of the interrupt.
            throw new DongtingException("FENCED", "the lock " + path + " was lost before the work had finished");
        }
        try {
            return task.get();
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof Error error) {
                throw error;
            }
            throw (Exception) failure.getCause();
        }
    }

    /** Releases the lock. If no node answers, that is logged, and the lock ends with its lease. */
    @Override
    public void close() {
        Background.cleanUp(this::release);
        unregister.run();
    }

    private synchronized void release() {
        if (isClosed) {
            return;
        }
        isClosed = true;
        boolean wasHeld = isHeld() && ended.complete(false);
        Request request = request("release");
        if (wasHeld && session.send(request, client.transport.deadline(request).within(Transport.SLACK)).isOk()) {
            client.sessions.giveBack(session);
        } else {
            session.close();
        }
    }

    private void renew() {
        try {
            while (!session.renewalTime().await(ended) && isHeld()) {
                session.renew(request("renew"), session.expiry()).check();
            }
        } catch (RuntimeException | InterruptedException failure) {
            if (ended.complete(true)) {
                Transport.LOG.log(System.Logger.Level.WARNING, "the lock " + path + " is lost: " + failure);
            }
        }
    }

    private Request request(String action) {
        return Request.post("locks/" + path.url(),
                Json.object("do", action, "session", session.id, "token", Long.toString(token)));
    }
}
