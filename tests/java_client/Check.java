import dongting.DongtingException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Assertions, and the line to test_programs.py. */
final class Check {
    /** Code that is expected to throw. */
    interface Action {
        void run() throws Exception;
    }

    private static final int WAIT_S = 30;
    private static final BufferedReader INPUT =
            new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));

    private Check() {
    }

    static void equal(Object found, Object expected) {
        if (!Objects.equals(found, expected)) {
            throw new AssertionError("expected " + expected + ", found " + found);
        }
    }

    static <T extends Exception> T fails(Class<T> type, Action action) {
        try {
            action.run();
        } catch (Exception failure) {
            if (failure.getClass() != type) {
                throw new AssertionError("expected " + type, failure);
            }
            return type.cast(failure);
        }
        throw new AssertionError("expected " + type);
    }

    static String fails(String code, Action action) {
        DongtingException failure = fails(DongtingException.class, action);
        equal(failure.code(), code);
        return failure.getMessage();
    }

    static <T> T await(Future<T> future) throws Exception {
        return future.get(WAIT_S, TimeUnit.SECONDS);
    }

    static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
        return Objects.requireNonNull(queue.poll(WAIT_S, TimeUnit.SECONDS), "nothing has arrived");
    }

    /** Has the Python test carry out a command, such as {@code pause 1}, and waits for that. */
    static void ask(String command) throws IOException {
        System.out.println(command);
        equal(INPUT.readLine(), "done");
    }
}
