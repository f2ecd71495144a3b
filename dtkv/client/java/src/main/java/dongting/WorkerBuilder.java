package dongting;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletionException;

/** The options of a worker. */
public final class WorkerBuilder {
    private final Dongting client;
    private final KeyPath queue;
    private int concurrency = 1;
    private Long leaseMs;
    private Duration jobTimeout = Deadline.FOREVER;
    private Duration grace = Duration.ofSeconds(20);

    WorkerBuilder(Dongting client, KeyPath queue) {
        this.client = client;
        this.queue = queue;
    }

    /** Sets how many jobs run at once, each in its own thread. The default is 1. */
    public WorkerBuilder concurrency(int jobs) {
        Condition.positive(jobs, "concurrency");
        concurrency = jobs;
        return this;
    }

    /** Sets how long the jobs of a dead worker stay taken. The default is the queue's setting. */
    public WorkerBuilder lease(Duration length) {
        leaseMs = Json.millis(length);
        return this;
    }

    /** Interrupts and fails a job that runs for longer. The default is no limit. */
    public WorkerBuilder jobTimeout(Duration limit) {
        jobTimeout = Duration.ofMillis(Json.millis(limit));
        return this;
    }

    /** Sets how long running jobs may take to finish at a shutdown. The default is 20 seconds. */
    public WorkerBuilder grace(Duration period) {
        grace = Objects.requireNonNull(period);
        return this;
    }

    /** Starts the worker in the background. It keeps the JVM alive until it stops. */
    public Worker start(Job.Handler handler) {
        return new Worker(client, new Worker.Options(queue, concurrency, leaseMs, jobTimeout, grace),
                Objects.requireNonNull(handler));
    }

    /** Works until the JVM shuts down, as at SIGTERM, or the client is closed. It throws what stops the worker. */
    public void run(Job.Handler handler) throws InterruptedException {
        try (Worker worker = start(handler)) {
            Runtime.getRuntime().addShutdownHook(new Thread(worker::close, "dongting-shutdown"));
            Deadline.after(Deadline.FOREVER).await(worker.stopped());
            worker.stopped().join();
        } catch (CompletionException failure) {
            throw failure.getCause() instanceof RuntimeException cause ? cause : failure;
        }
    }
}
