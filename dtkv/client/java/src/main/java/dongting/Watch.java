package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The changes of a subtree, in order and across failures of nodes. It is for one thread, and holds no resources. */
public final class Watch {
    /** A path has been written, or deleted if {@code item} is null. */
    public record Change(KeyPath path, Item item) {
        static Change fromJson(JsonObject json) {
            KeyPath path = KeyPath.fromUrl(Json.text(json, "path"));
            return new Change(path, Json.flag(json, "removed") ? null : Item.fromJson(json));
        }
    }

    /**
     * The changes of one or more whole writes. If {@code isReset}, discard what you know: the changes make up the
     * current state. That happens at the start, if you ask for it, and when changes have been missed.
     */
    public record Update(boolean isReset, List<Change> changes, String cursor) {
    }

    private final Dongting client;
    private final KeyPath path;
    private String cursor;

    /** Without a cursor, the state comes first. */
    Watch(Dongting client, KeyPath path, String cursor) {
        this.client = client;
        this.path = path;
        this.cursor = cursor;
    }

    /** Waits for the next update. It outlasts outages, and logs them. Interrupt the thread to stop it. */
    public Update next() {
        while (true) {
            try {
                return next(Deadline.FOREVER).orElseThrow();
            } catch (DongtingException failure) {
                if (!failure.isOutage()) {
                    throw failure;
                }
                Transport.LOG.log(System.Logger.Level.WARNING, "the watch of " + path + " waits: " + failure);
            }
        }
    }

    /** Returns nothing if nothing has changed within the wait. After {@code TIMEOUT}, you can call it again. */
    public Optional<Update> next(Duration wait) {
        Deadline deadline = Deadline.after(wait);
        while (cursor != null) {
            Duration hold = Deadline.min(deadline.left(), Transport.POLL);
            Response response = client.transport.sendWithin(poll(path, hold).with("after", cursor), deadline);
            if (response.status() == 410) {
                break;
            }
            Update update = advance(false, response.json());
            if (!update.changes().isEmpty()) {
                return Optional.of(update);
            }
            if (deadline.hasPassed()) {
                return Optional.empty();
            }
        }
        return Optional.of(state(deadline));
    }

    private Update state(Deadline wait) {
        Response response = client.transport.sendWithin(poll(path, Duration.ZERO).with("initial", true), wait);
        if (response.status() != 413) {
            return advance(true, response.json());
        }
        // The state is too large for one response. The changes made while it is listed follow it again.
        String start = currentCursor(client.transport, path);
        List<Item> items = new ArrayList<>(client.listRecursively(path));
        if (!path.equals(KeyPath.ROOT)) {
            client.get(path).ifPresent(top -> items.add(0, top));
        }
        cursor = start;
        return new Update(true, items.stream().map(item -> new Change(item.path(), item)).toList(), cursor);
    }

    private Update advance(boolean isReset, JsonObject page) {
        cursor = Json.text(page, "next");
        return new Update(isReset, Json.list(page, "items", Change::fromJson), cursor);
    }

    static String currentCursor(Transport transport, KeyPath path) {
        return Json.text(transport.send(poll(path, Duration.ZERO)).json(), "next");
    }

    private static Request poll(KeyPath path, Duration hold) {
        return Request.get("watch/" + path.directoryUrl()).with("wait_ms", hold.toMillis()).holding(hold);
    }
}
