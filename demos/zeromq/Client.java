// A small shop on the simple ZeroMQ interface, with jzmq or JeroMQ, and Gson. See README.md.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.zeromq.ZMQ;

public class Client {
    static final List<String> NODES =
        Arrays.asList(System.getenv().getOrDefault("NODES", "tcp://127.0.0.1:9335").split(","));
    static final ZMQ.Context CONTEXT = ZMQ.context(1);
    static final Gson GSON = new Gson();
    static final Object NONE = JsonNull.INSTANCE;
    static ZMQ.Socket socket;

    static class Refused extends RuntimeException {
        final int status;
        final String error;

        Refused(JsonObject reply) {
            super(reply.toString());
            status = reply.get("status").getAsInt();
            error = reply.getAsJsonObject("body").get("error").getAsString();
        }
    }

    /** Returns the body of the reply. The request may take effect more than once. */
    static JsonElement call(String method, String path, Object body, Map<?, ?> options) throws InterruptedException {
        Number waitMs = (Number) (body instanceof Map<?, ?> fields ? fields : options).get("wait_ms");
        String request = GSON.toJson(Map.of("method", method, "path", path, "body", body, "options", options));
        for (int attempt = 0; attempt < 10; attempt++) {
            if (socket == null) {
                socket = CONTEXT.socket(ZMQ.REQ);
                socket.setLinger(0);
                socket.connect(NODES.get(0));
            }
            socket.setReceiveTimeOut((waitMs == null ? 0 : waitMs.intValue()) + 7000);
            socket.send(request.getBytes(UTF_8), 0);
            byte[] frame = socket.recv(0);
            JsonObject reply = frame == null ? null : GSON.fromJson(new String(frame, UTF_8), JsonObject.class);
            if (reply != null) {
                int status = reply.get("status").getAsInt();
                if (status < 300) return reply.get("body");
                if (status != 503 && status != 504) throw new Refused(reply);
            }
            System.err.println(NODES.get(0) + ": " + (reply == null ? "no reply" : reply));
            socket.close();
            socket = null;
            Collections.rotate(NODES, -1);
            Thread.sleep(1000);
        }
        throw new IllegalStateException("no node has served " + method + " " + path + "; its outcome is unknown");
    }

    static JsonElement call(String method, String path, Object body) throws InterruptedException {
        return call(method, path, body, Map.of());
    }

    /** A transaction that happens once, however often call() sends it. */
    static void once(List<?> operations, Object... conditions) throws InterruptedException {
        String marker = "shop/once/" + UUID.randomUUID();
        call("POST", "transaction", Map.of("once", marker, "if", conditions, "then", operations));
    }

    /** Prints the changes after the cursor, or the state if it is NONE. Returns a new cursor. */
    static String watch(Object cursor) throws InterruptedException {
        JsonObject page;
        try {
            var options = Map.of("initial", true, "after", cursor, "wait_ms", 2000);
            page = call("GET", "watch/shop/totals/", NONE, options).getAsJsonObject();
        } catch (Refused refusal) {
            if (refusal.status != 410) throw refusal;
            System.out.println("missed some changes; the current state follows");
            return watch(NONE);
        }
        for (JsonElement element : page.getAsJsonArray("items")) {
            JsonObject item = element.getAsJsonObject();
            String path = item.get("path").getAsString();
            if (item.has("removed")) {
                System.out.println(path + " is removed");
            } else if (item.get("kind").getAsString().equals("value")) {
                System.out.println(path + " = " + item.getAsJsonObject("value").get("text").getAsString());
            }
        }
        return page.get("next").getAsString();
    }

    static void order(int number) throws InterruptedException {
        once(List.of(
            Map.of("do", "publish", "path", "shop/orders", "messages", List.of(Map.of("value", "order-" + number))),
            Map.of("do", "increment", "path", "shop/totals/ordered")));
    }

    /** Reads and writes a key under a lock. Returns false if the lock was busy or was lost. */
    static boolean bill() throws InterruptedException {
        JsonObject held = null;
        try {
            var acquire = Map.of("do", "acquire", "lease_ms", 15000, "wait_ms", 2000);
            held = call("POST", "locks/shop/till", acquire).getAsJsonObject();
            long billed = call("GET", "keys/shop/totals/billed", NONE).getAsLong();
            var put = Map.of("do", "put", "path", "shop/totals/billed", "value", Long.toString(billed + 1));
            once(List.of(put), Map.of("path", "shop/till", "lock", held.get("token")));
            return true;
        } catch (Refused refusal) {
            if (!refusal.error.equals("LOCK_BY_OTHER") && refusal.status != 412) throw refusal;
            return false;
        } finally {
            if (held != null) release(held);
        }
    }

    static void release(JsonObject held) throws InterruptedException {
        var request = Map.of("do", "release", "token", held.get("token"), "session", held.get("session"));
        try {
            call("POST", "locks/shop/till", request);
        } catch (Refused refusal) {
            // FENCED: it is already released, or its lease has ended.
            if (!refusal.error.equals("FENCED")) throw refusal;
        }
    }

    /** Finishes a job together with its results. Returns false if there was none, or it was lost. */
    static boolean ship() throws InterruptedException {
        String queue = "shop/orders/shipping";
        var take = Map.of("do", "take", "lease_ms", 15000, "wait_ms", 2000);
        JsonObject taken = call("POST", "jobs/" + queue, take).getAsJsonObject();
        if (taken.getAsJsonArray("items").isEmpty()) return false;
        JsonObject job = taken.getAsJsonArray("items").get(0).getAsJsonObject();
        try {
            once(List.of(
                Map.of("do", "ack", "path", queue, "token", taken.get("token"), "offset", job.get("offset")),
                Map.of("do", "put", "path", "shop/parcels/" + job.get("offset"), "value", job.get("value")),
                Map.of("do", "increment", "path", "shop/totals/shipped")));
            return true;
        } catch (Refused refusal) {
            // NOT_HELD: the lease has ended, and the job is handed out again.
            if (!refusal.error.equals("NOT_HELD")) throw refusal;
            return false;
        }
    }

    static void run(int orders) throws InterruptedException {
        call("PUT", "keys/shop/sign", "Caf\u00e9 Java");
        System.out.println("the sign says " + call("GET", "keys/shop/sign", NONE).getAsString());
        call("PUT", "topics/shop/orders", NONE);
        once(List.of(Map.of("do", "increment", "path", "shop/totals/billed", "by", 0))); // Creates it if necessary.
        String cursor = watch(NONE);
        for (int number = 1; number <= orders; number++) {
            order(number);
            while (!bill()) System.out.println("waiting for the lock");
            while (!ship()) System.out.println("waiting for a job");
            cursor = watch(cursor);
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        try {
            run(arguments.length > 0 ? Integer.parseInt(arguments[0]) : 3);
        } finally {
            if (socket != null) socket.close();
            CONTEXT.term();
        }
    }
}
