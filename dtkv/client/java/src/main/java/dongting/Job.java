package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** One attempt at a message of a work queue. */
public final class Job {
    /** Processes jobs. Its thread is interrupted if the job is lost, times out, or outlasts a shutdown's grace. */
    @FunctionalInterface
    public interface Handler {
        /** Returning acknowledges the job and throwing fails it, unless it has been settled. */
        void handle(Job job) throws Exception;
    }

    private final Dongting client;
    private final KeyPath queue;
    private final String token;
    private final long offset;
    private final int attempt;
    private final Message message;
    private final FutureTask<Void> task;
    private volatile Thread thread;
    private volatile boolean isProcessed;
    private boolean isSettled;

    Job(Dongting client, KeyPath queue, String token, JsonObject item, Handler handler) {
        this.client = client;
        this.queue = queue;
        this.token = token;
        offset = Json.number(item, "offset");
        attempt = item.get("attempt").getAsInt();
        message = Message.fromJson(item);
        task = new FutureTask<>(() -> {
            handler.handle(this);
            return null;
        });
    }

    /** Returns the message. */
    public Message message() {
        return message;
    }

    /** Returns the offset, which is the same in every attempt, and so can be an idempotency key. */
    public long offset() {
        return offset;
    }

    /** Returns the number of this attempt, from 1. */
    public int attempt() {
        return attempt;
    }

    /** Commits a transaction together with the acknowledgement, so exactly once. A lost job throws {@code NOT_HELD}. */
    public synchronized Transaction.Result commit(Transaction transaction) {
        Op<Void> ack = new Op<>("ack", queue, null, "token", token, "offset", offset);
        Transaction.Result result = transaction.startingWith(ack).commit();
        isSettled = true;
        return result;
    }

    /** Finishes the job. */
    public void ack() {
        settle("ack", new JsonObject());
    }

    /** Counts the attempt, and has the job retried after the queue's backoff. */
    public void fail(String reason) {
        settle("fail", Json.object("reason", reason));
    }

    /** Makes the job a dead letter. */
    public void reject(String reason) {
        settle("reject", Json.object("reason", reason));
    }

    /** Has the job retried after a delay of at most seven days, without counting the attempt. */
    public void release(Duration delay) {
        settle("release", Json.object("delay_ms", Math.max(0, delay.toMillis())));
    }

    void process() {
        thread = Thread.currentThread();
        client.handlerThreads.add(thread);
        try {
            runAndSettle();
        } finally {
            client.handlerThreads.remove(thread);
            isProcessed = true;
        }
    }

    /** A handler that has called System.exit waits for the shutdown hooks, and never returns. Only its stack tells. */
    boolean canFinish() {
        return !isProcessed && (thread == null || Arrays.stream(thread.getStackTrace()).noneMatch(
                frame -> frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit")));
    }

    private void runAndSettle() {
        task.run();
        Thread.interrupted(); // An interrupt was meant for the handler.
        if (task.isCancelled()) {
            return;
        }
        try {
            task.get();
            settleIfOpen(this::ack);
        } catch (ExecutionException | InterruptedException failure) {
            Transport.LOG.log(System.Logger.Level.WARNING, this + " has failed", failure.getCause());
            settleIfOpen(() -> fail(String.valueOf(failure.getCause())));
        }
    }

    /** Interrupts the handler, whose outcome no longer counts. */
    boolean cancel() {
        return task.cancel(true);
    }

    void timeOut() {
        if (cancel()) {
            settleIfOpen(() -> fail("the job timed out"));
        }
    }

    /** It waits for a commit in progress, which may be the reason why the job is no longer held. */
    synchronized void lose() {
        if (!isSettled && cancel()) {
            Transport.LOG.log(System.Logger.Level.WARNING, this + " is no longer held, and was interrupted");
        }
    }

    private synchronized void settleIfOpen(Runnable settlement) {
        try {
            if (!isSettled) {
                settlement.run();
            }
        } catch (DongtingException failure) {
            Transport.LOG.log(System.Logger.Level.WARNING, "cannot settle " + this + ": " + failure.getMessage());
        }
    }

    private synchronized void settle(String action, JsonObject body) {
        body.addProperty("do", action);
        body.addProperty("token", token);
        body.addProperty("offset", offset);
        client.markers.write(Request.post("jobs/" + queue.url(), body));
        isSettled = true;
    }

    @Override
    public String toString() {
        return "job " + offset + " of " + queue;
    }
}
