import dongting.Condition;
import dongting.Dongting;
import dongting.KeyPath;
import dongting.Message;
import dongting.Mirror;
import dongting.Op;
import dongting.TopicReader;
import dongting.Value;
import dongting.Watch;
import dongting.Worker;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Semaphore;

/** The driver of scripts/bench-features for Java. That script describes its lines. */
public final class Features {
    private static final Value VALUE = Value.of("v".repeat(256));
    private static final int JOBS = 100;
    private static final Map<KeyPath, Mirror> MIRRORS = new HashMap<>();

    private Features() {
    }

    private static void publish(Dongting client, KeyPath path, int count) {
        Message[] batch = new Message[count];
        Arrays.fill(batch, Message.of(VALUE));
        client.topic(path).publish(batch);
    }

    private static void expect(Value found) {
        if (!VALUE.equals(found)) {
            throw new IllegalStateException("a value is wrong");
        }
    }

    private static Runnable step(Dongting client, String work, KeyPath path, int size, long index) {
        return switch (work) {
            case "get" -> () -> expect(client.get(path).orElseThrow().value());
            case "past" -> () -> expect(client.at(index).get(path).orElseThrow().value());
            case "put" -> () -> client.put(path, VALUE);
            case "typed" -> () -> client.put(path, "7");
            case "transaction" ->
                () -> client.transaction().when(Condition.exists(path)).then(Op.increment(path, 1)).commit();
            case "lock" -> () -> client.mutex(path).acquire().close();
            case "watch" -> {
                Watch watch = client.watch(path);
                yield () -> {
                    client.put(path, VALUE);
                    expect(watch.next().changes().get(0).item().value());
                };
            }
            case "list" -> () -> client.list(path).subList(0, size).forEach(item -> expect(item.value()));
            case "read" -> () -> {
                TopicReader reader = client.topic(path).readFromStart();
                for (int i = 0; i < size; i++) {
                    expect(reader.next(Duration.ofMinutes(1)).orElseThrow().message().value());
                }
            };
            case "publish" -> () -> {
                for (int done = 0; done < size; done += 1000) {
                    publish(client, path, 1000);
                }
            };
            case "jobs" -> () -> {
                publish(client, path, JOBS);
                Semaphore handled = new Semaphore(0);
                Worker worker = client.topic(path).worker("q").concurrency(1).start(job -> {
                    expect(job.message().value());
                    handled.release();
                });
                handled.acquireUninterruptibly(JOBS);
                worker.close();
            };
            case "mirror" -> () -> {
                Mirror mirror = MIRRORS.computeIfAbsent(path, client::mirror);
                Value text = Value.of("a" + System.nanoTime());
                client.put(path.child("k0000002"), text);
                while (!mirror.get(path.child("k0000002")).orElseThrow().value().equals(text)) {
                    Thread.yield();
                }
            };
            default -> throw new IllegalArgumentException(work);
        };
    }

    /** Answers each line of the standard input. */
    public static void main(String[] arguments) {
        var builder = Dongting.builder(System.getenv("BENCH_URL"));
        String token = System.getenv("BENCH_TOKEN");
        try (Dongting client = (token.isEmpty() ? builder : builder.token(token)).build()) {
            for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
                String[] words = lines.nextLine().split(" ");
                String[] names = words[1].split("\\.");
                KeyPath path = KeyPath.of(names[0], Arrays.copyOfRange(names, 1, names.length));
                Runnable step = step(client, words[0], path, Integer.parseInt(words[2]), Long.parseLong(words[3]));
                long start = System.nanoTime();
                int count = 0;
                do {
                    step.run();
                    count++;
                } while (System.nanoTime() - start < Double.parseDouble(words[4]) * 1e9);
                System.out.println((System.nanoTime() - start) / 1e9 / count);
            }
        }
    }
}
