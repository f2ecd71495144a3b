package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;

/** Takes jobs from a queue for its free threads. It outlasts outages, and logs them. */
public final class Worker implements AutoCloseable {
    record Options(KeyPath queue, int concurrency, Long leaseMs, Duration jobTimeout, Duration grace) {
    }

    /** A shutdown lets the current take finish, because cancelling it could strand jobs. So takes are short. */
    private static final Duration TAKE_WAIT = Duration.ofSeconds(2);
    private static final int MOST_PER_TAKE = 1000;
    private static final Set<String> PASSING_ERRORS = Set.of("NO_SPACE", "NO_MEMORY", "OVER_QUOTA", "READ_ONLY");

    private final Dongting client;
    private final Options options;
    private final Job.Handler handler;
    private final Semaphore freeSlots;
    private final Set<Batch> batches = ConcurrentHashMap.newKeySet();
    private final FutureTask<Void> taker = new FutureTask<>(this::takeJobs, null);
    /** Completes with the error that stops the worker, or with null. */
    private final CompletableFuture<Throwable> stopping = new CompletableFuture<>();
    private final CompletableFuture<Void> jobsEnded = new CompletableFuture<>();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private String queueId;

    Worker(Dongting client, Options options, Job.Handler handler) {
        this.client = client;
        this.options = options;
        this.handler = handler;
        freeSlots = new Semaphore(options.concurrency());
        jobsEnded.thenRun(client.workers.register(this::endJobs));
        Runnable unregister = client.others.register(this::close);
        Background.keepAliveFor(() -> {
            drain(stopping.join());
            unregister.run();
        });
        Background.THREADS.execute(taker);
    }

    /** Takes no more jobs, lets the running ones finish within the grace period, and releases the rest. */
    public CompletableFuture<Void> shutdown() {
        stopping.complete(null);
        return stopped();
    }

    /** Completes after a shutdown, or fails with what has stopped the worker, such as the removal of its queue. */
    public CompletableFuture<Void> stopped() {
        return stopped.copy();
    }

    /** Shuts the worker down. It waits for that, unless a handler calls it. */
    @Override
    public void close() {
        shutdown();
        if (!client.isInHandler()) {
            stopped().exceptionally(failure -> null).join();
        }
    }

    /** A closing client keeps its locks until then, but not until the last take has ended. */
    private void endJobs() {
        shutdown();
        jobsEnded.join();
    }

    private void takeJobs() {
        try {
            while (true) {
                freeSlots.acquire();
                if (stopping.isDone()) {
                    return;
                }
                int slots = 1 + freeSlots.drainPermits();
                freeSlots.release(slots - take(Math.min(slots, MOST_PER_TAKE)));
            }
        } catch (RuntimeException | Error | InterruptedException failure) {
            if (stopping.complete(failure)) {
                Transport.LOG.log(System.Logger.Level.ERROR, "the worker of " + options.queue() + " stops: " + failure);
            }
        }
    }

    /** Returns how many jobs it has started. */
    private int take(int count) throws InterruptedException {
        JsonObject taken;
        try {
            JsonObject body = Json.object("do", "take", "count", count, "wait_ms", TAKE_WAIT.toMillis(),
                    "lease_ms", options.leaseMs(), "queue_id", queueId);
            taken = client.markers.write(Request.post("jobs/" + options.queue().url(), body).holding(TAKE_WAIT));
        } catch (DongtingException failure) {
            if (!failure.isOutage() && !PASSING_ERRORS.contains(failure.code())) {
                throw failure;
            }
            Transport.LOG.log(System.Logger.Level.WARNING, "the worker of " + options.queue() + " waits: " + failure);
            Deadline.after(TAKE_WAIT).await(stopping);
            return 0;
        }
        queueId = Json.text(taken, "queue_id");
        if (Json.text(taken, "token") == null) {
            return 0;
        }
        Batch batch = new Batch(client, options.queue(), taken, handler);
        batches.add(batch);
        if (stopping.isDone()) {
            batch.release(Deadline.after(Transport.SLACK));
            batches.remove(batch);
            return 0;
        }
        batch.finished.thenRun(() -> batches.remove(batch));
        return batch.start(options.jobTimeout(), freeSlots::release);
    }

    private void drain(Throwable cause) {
        Deadline grace = Deadline.after(options.grace());
        Deadline lastTake = Deadline.after(TAKE_WAIT.plus(Transport.SLACK));
        freeSlots.release(); // This wakes the taker.
        try {
            for (Batch batch : batches) {
                batch.await(grace);
            }
            Deadline release = Deadline.after(Transport.SLACK);
            batches.forEach(Batch::cancel);
            batches.forEach(batch -> batch.release(release));
            jobsEnded.complete(null);
            lastTake.await(taker);
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
        } finally {
            jobsEnded.complete(null);
            taker.cancel(true);
            if (cause == null) {
                stopped.complete(null);
            } else {
                stopped.completeExceptionally(cause);
            }
        }
    }
}
