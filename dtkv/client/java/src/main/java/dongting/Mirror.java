package dongting;

import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

/** A copy of a subtree in memory. During an outage it keeps its last state, and catches up afterwards. */
public final class Mirror implements AutoCloseable {
    /** By directory URL, so that everything below a path has the path as its prefix. */
    private final TreeMap<String, Item> items = new TreeMap<>();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private final KeyPath top;

    Mirror(Dongting client, KeyPath top, Consumer<Watch.Update> listener) {
        this.top = top;
        Watch watch = client.watchWithState(top);
        apply(watch.next(Deadline.FOREVER).orElseThrow());
        FutureTask<Void> follower = new FutureTask<>(() -> follow(watch, listener), null);
        Runnable unregister = client.others.register(this::close);
        stopped.whenComplete((nothing, failure) -> {
            follower.cancel(true);
            unregister.run();
        });
        Background.THREADS.execute(follower);
    }

    /** Returns a key or a directory. It throws if the mirror has stopped, instead of returning old data. */
    public synchronized Optional<Item> get(KeyPath path) {
        if (!path.directoryUrl().startsWith(top.directoryUrl())) {
            throw new IllegalArgumentException(path + " is outside the mirrored subtree " + top);
        }
        checkRunning();
        return Optional.ofNullable(items.get(path.directoryUrl()));
    }

    /** Returns all keys and directories, as they were between two updates. */
    public synchronized List<Item> snapshot() {
        checkRunning();
        return List.copyOf(items.values());
    }

    /** Completes when the mirror is closed, or fails with what has stopped it, such as a revoked permission. */
    public CompletableFuture<Void> stopped() {
        return stopped.copy();
    }

    @Override
    public void close() {
        stopped.complete(null);
    }

    private void checkRunning() {
        if (stopped.isDone()) {
            throw new IllegalStateException("the mirror has stopped", stopped.handle((nothing, cause) -> cause).join());
        }
    }

    private void follow(Watch watch, Consumer<Watch.Update> listener) {
        try {
            while (!stopped.isDone()) {
                Watch.Update update = watch.next();
                apply(update);
                listener.accept(update);
            }
        } catch (RuntimeException | Error failure) {
            if (stopped.completeExceptionally(failure)) {
                Transport.LOG.log(System.Logger.Level.ERROR, "a mirror has stopped", failure);
            }
        }
    }

    private synchronized void apply(Watch.Update update) {
        if (update.isReset()) {
            items.clear();
        }
        for (Watch.Change change : update.changes()) {
            String url = change.path().directoryUrl();
            if (change.item() == null) {
                items.subMap(url, url + Character.MAX_VALUE).clear();
            } else {
                items.put(url, change.item());
            }
        }
    }
}
