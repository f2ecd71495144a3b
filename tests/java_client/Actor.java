import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dongting.Condition;
import dongting.Dongting;
import dongting.DongtingException;
import dongting.Item;
import dongting.Job;
import dongting.KeyPath;
import dongting.Lock;
import dongting.Op;
import dongting.Topic;
import dongting.TopicReader;
import dongting.Transaction;
import dongting.Value;
import dongting.Watch;
import dongting.Worker;
import dongting.WorkerBuilder;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;

/** One client of a shared case. */
final class Actor {
    /** A result code for an outcome that the client reports without an exception. */
    static final class Refusal extends RuntimeException {
        private static final long serialVersionUID = 1;

        Refusal(String code) {
            super(code);
        }
    }

    private record Watcher(Watch watch, List<Object> unread) {
    }

    private static final Map<String, Object> NOTHING = Map.of();

    private final Call options;
    /** A client has one timeout, so a call with its own timeout gets another client. */
    private final Map<Duration, Dongting> clients = new ConcurrentHashMap<>();
    private final Map<KeyPath, Lock> locks = new ConcurrentHashMap<>();
    private final Map<String, Watcher> watchers = new ConcurrentHashMap<>();
    private TopicReader reader;
    private boolean follows;
    private Worker worker;
    private Job job;
    private volatile CompletableFuture<Job> nextJob;
    private volatile CompletableFuture<Void> jobIsOver = new CompletableFuture<>();

    Actor(Call options) {
        this.options = options;
    }

    Object perform(Call call) {
        Dongting client = clients.computeIfAbsent((call.has("timeout_ms") ? call : options).millis("timeout_ms"),
                timeout -> Dongting.builder(options.list("endpoints").stream().map(JsonElement::getAsString)
                        .toArray(String[]::new)).timeout(timeout).markers(KeyPath.of("once")).build());
        return switch (call.text("do")) {
            case "get" -> show(client.get(call.path()).orElseThrow(() -> new Refusal("NOT_FOUND")));
            case "list" -> Map.of("names", client.list(call.path()).stream()
                    .map(item -> Call.show(item.path(), call.path().names().size())).toList());
            case "batch_get" -> Map.of("values", commit(client.transaction(), call.list("paths").stream()
                    .<Op<?>>map(path -> Op.get(Call.toPath(path))).toList(), false).get("results"));
            case "increment" -> Map.of("number", "" + client.increment(call.path(), call.number("by")));
            case "transaction" -> transaction(client, call);
            case "lock" -> lock(client, call);
            case "held" -> Map.of("held", locks.get(call.path()).isHeld());
            case "changes" -> changes(watchers.get(call.text("name")), (int) call.number("count"));
            case "publish" -> Map.of("offset", client.topic(call.path()).publish(call.messages()));
            case "read" -> read(client, call);
            case "job" -> job(client, call);
            default -> act(client, call);
        };
    }

    private Object act(Dongting client, Call call) {
        switch (call.text("do")) {
            case "put" -> guarded(client, call).then(Op.put(call.path(), call.value("value"))).commit();
            case "mkdir" -> client.createDirectory(call.path());
            case "remove" -> client.delete(call.path());
            case "move" -> client.move(call.path(), Call.toPath(call.json().get("to")));
            case "batch_put" -> client.transaction().then(call.list("pairs").stream().map(JsonElement::getAsJsonArray)
                    .map(pair -> Op.put(Call.toPath(pair.get(0)), Call.toValue(pair.get(1))))
                    .toArray(Op<?>[]::new)).commit();
            case "compare_and_set" -> compareAndSet(client, call);
            case "lost" -> locks.get(call.path()).lost().join();
            case "unlock" -> locks.get(call.path()).close();
            case "watch" -> watch(client, call);
            case "unwatch" -> watchers.remove(call.text("name"));
            case "topic_add" -> client.topic(call.path()).create();
            case "position_set" -> client.run(
                    Op.setPosition(call.path(), call.text("consumer"), call.number("offset")));
            case "close" -> {
                jobIsOver.complete(null);
                clients.values().forEach(Dongting::close);
            }
            case "settle" -> job.ack();
            default -> {
                return Admin.perform(options.list("endpoints").get(0).getAsString(), call);
            }
        }
        return NOTHING;
    }

    private static Object show(Item item) {
        Map<String, Object> shown = new HashMap<>(Map.of("version", "" + item.version()));
        shown.put("value", Call.show(item.value()));
        return shown;
    }

    private static Transaction guarded(Dongting client, Call call) {
        List<JsonElement> guard = call.list("guard");
        return guard.isEmpty() ? client.transaction()
                : client.transaction().when(Condition.locked(Call.toPath(guard.get(0)), guard.get(1).getAsLong()));
    }

    private static void compareAndSet(Dongting client, Call call) {
        Condition condition;
        if (call.has("version")) {
            condition = Condition.unchanged(client.get(call.path())
                    .filter(item -> item.version() == call.number("version"))
                    .orElseThrow(() -> new Refusal("CAS_MISMATCH")));
        } else {
            condition = call.has("expected") ? Condition.hasValue(call.path(), call.value("expected"))
                    : Condition.absent(call.path());
        }
        client.transaction().when(condition)
                .then(call.has("value") ? Op.put(call.path(), call.value("value")) : Op.delete(call.path())).commit();
    }

    /** The cases that run here have no conditions, and their only other operation is the acknowledgement. */
    private Object transaction(Dongting client, Call call) {
        JsonArray increment = call.list("then").get(0).getAsJsonArray();
        return commit(client.transaction(),
                List.of(Op.increment(Call.toPath(increment.get(1)), increment.get(2).getAsLong())), true);
    }

    private Map<String, Object> commit(Transaction empty, List<Op<?>> ops, boolean acknowledges) {
        Transaction transaction = empty.then(ops.toArray(Op<?>[]::new));
        Transaction.Result result = acknowledges ? job.commit(transaction) : transaction.commit();
        List<Object> results = new ArrayList<>();
        for (Op<?> op : ops) {
            results.add(result.get(op) instanceof Optional<?> item
                    ? item.map(found -> Call.show(((Item) found).value())).orElse(null) : "" + result.get(op));
        }
        if (acknowledges) {
            results.add(null);
        }
        return Map.of("results", results);
    }

    private Object lock(Dongting client, Call call) {
        Duration lease = call.has("lease_ms") ? call.millis("lease_ms") : options.millis("session_ttl_ms");
        Lock lock = client.mutex(call.path()).withLease(lease).tryAcquire(call.millis("wait_ms"))
                .orElseThrow(() -> new Refusal("LOCK_BY_OTHER"));
        locks.put(call.path(), lock);
        return Map.of("token", "" + lock.token());
    }

    private void watch(Dongting client, Call call) {
        Watch watch = call.flag("initial") ? client.watchWithState(call.path())
                : call.has("after") ? client.watch(call.path(), "1." + call.text("after")) : client.watch(call.path());
        Watcher watcher = new Watcher(watch, new ArrayList<>());
        watchers.put(call.text("name"), watcher);
        if (call.flag("initial")) {
            receive(watcher, true);
        }
    }

    private static void receive(Watcher watcher, boolean isInitial) {
        Watch.Update update = watcher.watch().next();
        if (update.isReset() && !isInitial) {
            watcher.unread().add(List.of("gap"));
        }
        for (Watch.Change change : update.changes()) {
            String path = Call.show(change.path(), 0);
            Value value = change.item() == null ? null : change.item().value();
            watcher.unread().add(change.item() == null ? List.of("remove", path)
                    : Arrays.asList("put", path, Call.show(value)));
        }
        if (update.isReset()) {
            watcher.unread().add(List.of("complete"));
        }
    }

    private static Object changes(Watcher watcher, int count) {
        while (watcher.unread().size() < count) {
            receive(watcher, false);
        }
        List<Object> changes = List.copyOf(watcher.unread().subList(0, count));
        watcher.unread().subList(0, count).clear();
        return Map.of("changes", changes);
    }

    private static TopicReader open(Topic topic, Call call) {
        if (call.has("consumer")) {
            return topic.resume(call.text("consumer"));
        }
        if (call.has("time_ms")) {
            return topic.readFrom(Instant.ofEpochMilli(call.number("time_ms")));
        }
        return switch (call.has("start") ? call.text("start") : "first") {
            case "first" -> topic.readFromStart();
            case "last" -> topic.readFrom(Math.max(0, topic.readFromEnd().position() - 1));
            case "end" -> topic.readFromEnd();
            default -> topic.readFrom(call.number("start"));
        };
    }

    private Object read(Dongting client, Call call) {
        if (call.has("path")) {
            reader = open(client.topic(call.path()), call);
            follows = call.flag("follow");
        }
        if (call.flag("skip")) {
            reader.skipMissed();
        }
        List<Object> messages = new ArrayList<>();
        try {
            while (!call.has("count") || messages.size() < call.number("count")) {
                Optional<TopicReader.Entry> entry = reader.next(Duration.ofSeconds(follows ? 60 : 0));
                if (entry.isEmpty()) {
                    break;
                }
                messages.add(Call.show(entry.get().message()));
            }
        } catch (DongtingException failure) {
            if (!failure.is("TRIMMED")) {
                throw failure;
            }
        }
        return Map.of("messages", messages, "offset", reader.position() - 1, "position", reader.position(),
                "missed", reader.missed());
    }

    /** The handler keeps the worker's only thread until the case asks for the next job. */
    private Object job(Dongting client, Call call) {
        nextJob = new CompletableFuture<>();
        CompletableFuture<Void> previous = jobIsOver;
        jobIsOver = new CompletableFuture<>();
        previous.complete(null);
        if (call.has("path")) {
            WorkerBuilder builder = client.topic(call.path()).worker(call.text("consumer"));
            if (call.has("job_timeout_ms")) {
                builder.lease(call.millis("lease_ms")).jobTimeout(call.millis("job_timeout_ms"));
            }
            worker = builder.start(taken -> {
                CompletableFuture<Void> over = jobIsOver;
                nextJob.complete(taken);
                over.join();
            });
        }
        try {
            job = (Job) CompletableFuture.anyOf(nextJob, worker.stopped()).join();
        } catch (CompletionException failure) {
            throw (RuntimeException) failure.getCause();
        }
        return Map.of("offset", job.offset(), "attempt", job.attempt());
    }
}
