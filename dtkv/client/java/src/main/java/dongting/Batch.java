package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The jobs of one take. They share a token and a lease, which is extended while any of them runs. */
final class Batch {
    private static final Duration EXIT_CHECK = Duration.ofMillis(200);

    final CompletableFuture<Void> finished = new CompletableFuture<>();
    private final Dongting client;
    private final KeyPath queue;
    private final String token;
    private final Duration lease;
    private final List<Job> jobs;

    Batch(Dongting client, KeyPath queue, JsonObject taken, Job.Handler handler) {
        this.client = client;
        this.queue = queue;
        token = Json.text(taken, "token");
        lease = Duration.ofMillis(Json.number(taken, "lease_ms"));
        jobs = Json.list(taken, "items", item -> new Job(client, queue, token, item, handler));
    }

    /** Returns the number of jobs. */
    int start(Duration jobTimeout, Runnable afterEach) {
        CompletableFuture<?>[] runs = jobs.stream()
                .map(job -> CompletableFuture.runAsync(job::process, Background.THREADS)
                        .whenComplete((nothing, failure) -> afterEach.run()))
                .toArray(CompletableFuture<?>[]::new);
        CompletableFuture.allOf(runs).whenComplete((nothing, failure) -> finished.complete(null));
        Background.THREADS.execute(() -> supervise(Deadline.after(jobTimeout)));
        return jobs.size();
    }

    /** Waits for the jobs that can still finish. */
    void await(Deadline deadline) throws InterruptedException {
        while (!finished.isDone() && !deadline.hasPassed() && jobs.stream().anyMatch(Job::canFinish)) {
            deadline.within(EXIT_CHECK).await(finished);
        }
    }

    void cancel() {
        jobs.forEach(Job::cancel);
    }

    /** Gives the unsettled jobs back, which costs them no attempt. */
    void release(Deadline deadline) {
        finished.complete(null);
        Background.cleanUp(() -> client.markers.write(request("end"), deadline));
    }

    private void supervise(Deadline timeout) {
        try {
            while (!timeout.within(lease.dividedBy(3)).await(finished)) {
                if (timeout.hasPassed()) {
                    jobs.forEach(Job::timeOut);
                    return;
                }
                if (!extend(timeout)) {
                    jobs.forEach(Job::lose);
                    return;
                }
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false if the jobs are lost. Only a node can tell, because leases stand still without a leader. */
    private boolean extend(Deadline timeout) {
        try {
            Response response = client.transport.send(request("extend"), timeout.within(lease.dividedBy(2)));
            return !response.is("NOT_HELD") && !response.is("NOT_FOUND") && Json.number(response.json(), "count") > 0;
        } catch (DongtingException failure) {
            Transport.LOG.log(System.Logger.Level.WARNING, "cannot extend a lease of " + queue + ": " + failure);
            return true;
        }
    }

    private Request request(String action) {
        JsonObject body = Json.object("do", action, "token", token);
        if (action.equals("extend")) {
            body.addProperty("lease_ms", lease.toMillis());
        }
        return Request.post("jobs/" + queue.url(), body);
    }
}
