package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;

/** Reads a topic in order. It is for one thread, and holds no resources. It fails if the topic is recreated. */
public final class TopicReader {
    /** A message with its offset and the time of its publication. */
    public record Entry(long offset, Instant time, Message message) {
        static Entry unpack(Packed page) {
            return new Entry(page.number(), Instant.ofEpochMilli(page.number()), Message.unpack(page));
        }
    }

    private final Dongting client;
    private final KeyPath topic;
    private final Queue<Entry> fetched = new ArrayDeque<>();
    private String topicId;
    private long nextFetch;
    private long missed;

    TopicReader(Dongting client, KeyPath topic, String startParameter, Object start) {
        this.client = client;
        this.topic = topic;
        Response response = fetch(startParameter, start, Duration.ZERO, Deadline.after(Deadline.FOREVER));
        if (missed == 0) {
            response.check();
        }
    }

    /** Returns the next message, if one comes within the wait. It throws {@code TRIMMED} if that one is deleted. */
    public Optional<Entry> next(Duration wait) {
        Deadline deadline = Deadline.after(wait);
        while (fetched.isEmpty()) {
            fetch("from", nextFetch, Deadline.min(deadline.left(), Transport.POLL), deadline).check();
            if (deadline.hasPassed()) {
                break;
            }
        }
        return Optional.ofNullable(fetched.poll());
    }

    /** Returns the offset of the next message. */
    public long position() {
        return fetched.isEmpty() ? nextFetch : fetched.peek().offset();
    }

    /** Returns the operation that saves the current position under a consumer's name. */
    public Op<Void> savePosition(String consumer) {
        Op<Void> op = Op.setPosition(topic, consumer, position());
        op.json.addProperty("topic_id", topicId);
        return op;
    }

    /** Returns how many deleted messages are in the way after {@code TRIMMED}. */
    public long missed() {
        return missed;
    }

    /** Accepts their loss, and continues with the oldest message. */
    public void skipMissed() {
        nextFetch += missed;
        missed = 0;
    }

    private Response fetch(String parameter, Object start, Duration hold, Deadline wait) {
        Request read = Request.get("messages/" + topic.url() + "?packed&limit=1000").with(parameter, start)
                .with("topic_id", topicId).with("wait_ms", hold.toMillis()).holding(hold);
        Response response = client.transport.sendWithin(read, wait);
        if (response.isOk()) {
            Packed page = response.packed();
            topicId = Json.text(page.head(), "topic_id");
            nextFetch = Json.number(page.head(), "next");
            while (page.hasMore()) {
                fetched.add(Entry.unpack(page));
            }
        } else if (response.is("TRIMMED")) {
            JsonObject gap = response.error();
            topicId = Json.text(gap, "topic_id");
            missed = Json.number(gap, "missed");
            nextFetch = Json.number(gap, "first") - missed;
        }
        return response;
    }
}
