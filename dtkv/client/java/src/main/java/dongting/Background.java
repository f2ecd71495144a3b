package dongting;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The threads that all clients share, and the things that one client must stop when it is closed. */
final class Background {
    static final ExecutorService THREADS = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "dongting");
        thread.setDaemon(true);
        return thread;
    });

    private final Set<Runnable> stops = ConcurrentHashMap.newKeySet();
    private boolean isClosed;

    /** Runs a task that the JVM waits for before it exits. */
    static void keepAliveFor(Runnable task) {
        Thread thread = new Thread(task, "dongting");
        thread.setDaemon(false);
        thread.start();
    }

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
        stops.stream().map(Background::startCleanUp).toList().forEach(CompletableFuture::join);
    }

    /** Runs a step that no interrupt can cut short. A failure is only logged, because a lease does the same later. */
    static void cleanUp(Runnable step) {
        startCleanUp(step).join();
    }

    private static CompletableFuture<Void> startCleanUp(Runnable step) {
        return CompletableFuture.runAsync(() -> {
            try {
                step.run();
            } catch (DongtingException failure) {
                Transport.LOG.log(System.Logger.Level.WARNING, "cannot clean up: " + failure.getMessage());
            }
        }, THREADS);
    }
}
