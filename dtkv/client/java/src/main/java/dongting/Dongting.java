package dongting;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** A client of one cluster. It is safe for any number of threads, and one is enough for a program. */
public final class Dongting extends View implements AutoCloseable {
    final Transport transport;
    final Markers markers;
    final Sessions sessions;
    final Background workers = new Background();
    /** Locks, mirrors and the last takes. They end side by side, after the jobs. */
    final Background others = new Background();
    final Set<Thread> handlerThreads = ConcurrentHashMap.newKeySet();

    Dongting(Transport transport, KeyPath markerDirectory) {
        super(transport, null);
        this.transport = transport;
        markers = new Markers(transport, markerDirectory);
        sessions = new Sessions(transport);
    }

    /** Returns a client with the default options. The first call makes the first connection. */
    public static Dongting connect(String... urls) {
        return builder(urls).build();
    }

    /** Takes the URLs of the nodes' HTTP ports, such as {@code https://db1:9334}. */
    public static ClientBuilder builder(String... urls) {
        return new ClientBuilder(List.of(urls));
    }

    /** Writes a key, and creates missing parent directories. */
    public void put(KeyPath path, String text) {
        run(Op.put(path, text));
    }

    /** Writes a key, and creates missing parent directories. */
    public void put(KeyPath path, Value value) {
        run(Op.put(path, value));
    }

    /** Writes a temporary key, which is deleted unless it is written or renewed within its time to live. */
    public void put(KeyPath path, Value value, Duration ttl) {
        run(Op.put(path, value, ttl));
    }

    /** Deletes a key or an empty directory, which must exist. */
    public void delete(KeyPath path) {
        run(Op.delete(path));
    }

    /** Adds to a decimal number, which starts at 0, and returns the sum. */
    public long increment(KeyPath path, long by) {
        return run(Op.increment(path, by));
    }

    /** Runs one operation and returns its result. */
    public <T> T run(Op<T> op) {
        return transaction().then(op).commit().get(op);
    }

    /** Begins an empty transaction. */
    public Transaction transaction() {
        return new Transaction(markers, List.of(), List.of(), null);
    }

    /** Creates a directory and its parents, unless it exists. */
    public void createDirectory(KeyPath path) {
        markers.write(Request.of("PUT", "keys/" + path.url() + "/", null));
    }

    /** Renames a key or a directory atomically. */
    public void move(KeyPath from, KeyPath to) {
        markers.write(Request.post("keys/" + from.url(), Json.object("do", "move", "to", to.url())));
    }

    /** Writes an object's fields as the keys of a subtree, atomically. Other keys stay. */
    public void putDocument(KeyPath path, Object document) {
        markers.write(document(path, document));
    }

    /** Like {@link #putDocument}, but deletes the keys that the object does not have. */
    public void replaceDocument(KeyPath path, Object document) {
        markers.write(document(path, document).with("prune", true));
    }

    private static Request document(KeyPath path, Object document) {
        return new Request("PUT", "documents/" + path.url(), Value.json(document).bytes(), Duration.ZERO, false);
    }

    /** Returns the tree as it was at a time. */
    public View at(Instant time) {
        return new View(transport, Objects.requireNonNull(time));
    }

    /** Returns the tree as it was at a log index, such as an item's. */
    public View at(long index) {
        return new View(transport, Condition.positive(index, "index"));
    }

    /** Watches the changes at and below a path that happen after this call. */
    public Watch watch(KeyPath path) {
        return new Watch(this, path, Watch.currentCursor(transport, path));
    }

    /** Resumes a watch after the cursor of an update. */
    public Watch watch(KeyPath path, String cursor) {
        if (cursor.isEmpty()) {
            throw new IllegalArgumentException("the cursor is empty; pass that of an update");
        }
        return new Watch(this, path, cursor);
    }

    /** Like {@link #watch(KeyPath)}, but the first update has the current state. */
    public Watch watchWithState(KeyPath path) {
        return new Watch(this, path, null);
    }

    /** Loads a subtree into memory, and keeps it up to date. */
    public Mirror mirror(KeyPath path) {
        return mirror(path, update -> { });
    }

    /** Also calls a listener after each later update, in order, in the mirror's thread. */
    public Mirror mirror(KeyPath path, Consumer<Watch.Update> listener) {
        return new Mirror(this, path, Objects.requireNonNull(listener));
    }

    /** Names a lock. Its lease is 15 seconds. */
    public Mutex mutex(KeyPath path) {
        return new Mutex(this, path, Duration.ofSeconds(15), null);
    }

    /** Names an election. */
    public Election election(KeyPath path) {
        return new Election(mutex(path));
    }

    /** Names a topic. */
    public Topic topic(KeyPath path) {
        return new Topic(this, path);
    }

    boolean isInHandler() {
        return handlerThreads.contains(Thread.currentThread());
    }

    /**
     * Shuts the workers down gracefully, gives up the locks, stops the mirrors, and fails the other calls. It waits for
     * that, unless a job's handler calls it.
     */
    @Override
    public void close() {
        if (isInHandler()) {
            Background.keepAliveFor(this::close);
            return;
        }
        workers.stopAll();
        others.stopAll();
        transport.close();
    }
}
