package dongting;

import com.google.gson.JsonObject;
import java.time.Instant;

/** A topic: a log of messages, with timers, consumers and work queues. */
public final class Topic {
    private final Dongting client;
    private final KeyPath path;

    Topic(Dongting client, KeyPath path) {
        this.client = client;
        this.path = KeyPath.fromUrl(path.url());
    }

    /** Returns the path, for the operations of a transaction. */
    public KeyPath path() {
        return path;
    }

    /** Creates the topic, unless it exists. Its settings are managed with {@code dtctl topic}. */
    public void create() {
        client.markers.write(Request.of("PUT", "topics/" + path.url(), new JsonObject()));
    }

    /** Publishes messages atomically, and returns the offset of the first. */
    public long publish(Message... messages) {
        return client.run(Op.publish(path, messages));
    }

    /** Sets or replaces a timer, which publishes the messages later. */
    public void setTimer(String name, When when, Message... messages) {
        client.run(Op.setTimer(path, name, when, messages));
    }

    /** Cancels a timer. Returns false if it has fired, or did not exist. */
    public boolean cancelTimer(String name) {
        return client.run(Op.cancelTimer(path, name));
    }

    /** Reads from the oldest message on. */
    public TopicReader readFromStart() {
        return new TopicReader(client, path, "from", "first");
    }

    /** Reads the messages that are published after this call. */
    public TopicReader readFromEnd() {
        return new TopicReader(client, path, "from", "end");
    }

    /** Reads from an offset on. */
    public TopicReader readFrom(long offset) {
        return new TopicReader(client, path, "from", offset);
    }

    /** Reads from the first message that was published at or after a time. */
    public TopicReader readFrom(Instant time) {
        return new TopicReader(client, path, "time_ms", time.toEpochMilli());
    }

    /** Reads from a consumer's saved position, or from the oldest message if there is none. */
    public TopicReader resume(String consumer) {
        return new TopicReader(client, path, "consumer", KeyPath.of(consumer));
    }

    /** Prepares a worker for one of the topic's queues. The first worker creates the queue. */
    public WorkerBuilder worker(String queue) {
        return new WorkerBuilder(client, path.child(queue));
    }
}
