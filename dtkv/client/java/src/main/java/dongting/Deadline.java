package dongting;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A time on the monotonic clock. */
record Deadline(long nanos) {
    static final Duration FOREVER = Duration.ofDays(36_500);

    static Deadline after(Duration duration) {
        return new Deadline(System.nanoTime() + min(duration, FOREVER).toNanos());
    }

    static Duration min(Duration first, Duration second) {
        return first.compareTo(second) < 0 ? first : second;
    }

    Duration left() {
        return Duration.ofNanos(Math.max(0, nanos - System.nanoTime()));
    }

    boolean hasPassed() {
        return left().isZero();
    }

    /** Returns this deadline, or an earlier one if it is further away than the limit. */
    Deadline within(Duration limit) {
        return after(min(left(), limit));
    }

    /** Returns whether the future has ended in time, with or without success. */
    boolean await(Future<?> future) throws InterruptedException {
        try {
            future.get(left().toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (ExecutionException | TimeoutException notSuccessful) {
            return future.isDone();
        }
    }
}
