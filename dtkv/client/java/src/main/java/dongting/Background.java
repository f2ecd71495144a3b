package dongting;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

/** The threads that all clients share, and the things that one client must stop when it is closed. */
final class Background {
    static final Executor THREADS = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "dongting");
        thread.setDaemon(true);
        return thread;
    });

    private final Set<Runnable> stops = ConcurrentHashMap.newKeySet();
    private boolean isClosed;

    /** Returns an action that takes the registration back. */
    synchronized Runnable register(Runnable stop) {
        if (isClosed) {
            throw new DongtingException("CLOSED", "the client was closed");
        }
        stops.add(stop);
        return () -> stops.remove(stop);
    }

    void stopAll() {
        synchronized (this) {
            isClosed = true;
        }
        List<CompletableFuture<Void>> running =
                stops.stream().map(stop -> CompletableFuture.runAsync(() -> cleanUp(stop), THREADS)).toList();
        running.forEach(CompletableFuture::join);
    }

    /** Runs a step even in an interrupted thread. A failure is only logged, because a lease does the same later. */
    static void cleanUp(Runnable step) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            step.run();
        } catch (DongtingException failure) {
            Transport.LOG.log(System.Logger.Level.WARNING, "cannot clean up: " + failure.getMessage());
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
