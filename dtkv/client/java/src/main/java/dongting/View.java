package dongting;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads the tree: linearizably for a client, and at a past moment for the result of {@link Dongting#at}. */
public class View {
    private static final int LISTING_ATTEMPTS = 3;

    private final Transport transport;
    private final Object moment;

    View(Transport transport, Object moment) {
        this.transport = transport;
        this.moment = moment;
    }

    /** Returns a key or a directory, if it exists. */
    public Optional<Item> get(KeyPath path) {
        return find(Request.get("keys/" + path.url() + "?meta")).map(Response::json).map(Item::fromJson);
    }

    /** Returns the children of an existing directory, as they were at one moment. */
    public List<Item> list(KeyPath directory) {
        return pages(directory, "?values");
    }

    /** Returns everything below an existing directory. */
    public List<Item> listRecursively(KeyPath directory) {
        return pages(directory, "?values&recursive");
    }

    /** Reads a subtree into a type of your own, such as a record. */
    public <T> Optional<T> getDocument(KeyPath path, Class<T> type) {
        return find(Request.get("documents/" + path.url())).map(found -> Mapper.GSON.fromJson(found.body(), type));
    }

    private Optional<Response> find(Request request) {
        Response response = transport.send(request.with("at", moment));
        return response.is("NOT_FOUND") ? Optional.empty() : Optional.of(response.check());
    }

    private List<Item> pages(KeyPath directory, String query) {
        Request request = Request.get("keys/" + directory.directoryUrl() + query + "&packed&limit=10000");
        List<Item> items = new ArrayList<>();
        String next = null;
        int attempt = 1;
        while (true) {
            Response response = transport.send(request.with("at", moment).with("after", next));
            if (response.status() == 410 && next != null && attempt++ < LISTING_ATTEMPTS) {
                items.clear(); // The moment of the first page is gone, as after a move.
                next = null;
                continue;
            }
            if (response.is("PARENT_NOT_DIR")) {
                throw new DongtingException("PARENT_NOT_DIR", "cannot list " + directory + ": it is not a directory");
            }
            Packed page = response.packed();
            while (page.hasMore()) {
                items.add(Item.unpack(directory, page));
            }
            next = Json.text(page.head(), "next");
            if (next == null) {
                return List.copyOf(items);
            }
        }
    }
}
