// A small shop on the simple ZeroMQ interface, with jzmq or JeroMQ, and Gson. See demos/README.md.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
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
    static final String MARKER = "once/shop/" + UUID.randomUUID();
    static final Map<String, ZMQ.Socket> SOCKETS = new HashMap<>();
    static long sequence;

    static class Refused extends RuntimeException {
        final int status;
        final String error;

        Refused(JsonObject reply) {
            super(reply.toString());
            status = reply.get("status").getAsInt();
            error = reply.getAsJsonObject("body").get("error").getAsString();
        }
    }

    /** With these options, a socket can send exactly while it is connected. */
    static ZMQ.Socket connect(String node) {
        ZMQ.Socket socket = CONTEXT.socket(ZMQ.REQ);
        socket.setImmediate(!socket.getImmediate()); // In JeroMQ, false turns ZMQ_IMMEDIATE on.
        socket.setReqRelaxed(true);
        socket.setLinger(0);
        socket.setReceiveTimeOut(50);
        socket.connect(node);
        return socket;
    }

    static boolean isConnected(ZMQ.Socket socket) {
        return (socket.getEvents() & ZMQ.Poller.POLLOUT) != 0;
    }

    static String firstConnected() throws InterruptedException {
        for (int turn = 0; turn < 700; turn++) {
            for (String node : NODES) {
                if (isConnected(SOCKETS.computeIfAbsent(node, Client::connect))) return node;
            }
            Thread.sleep(10);
        }
        return NODES.get(0);
    }

    /** Returns null if the node has failed. */
    static JsonObject ask(String request, int patienceMs) throws InterruptedException {
        String node = firstConnected();
        ZMQ.Socket socket = SOCKETS.remove(node);
        byte[] frame = null;
        boolean isSent = socket.send(request.getBytes(UTF_8), ZMQ.DONTWAIT);
        for (; isSent && frame == null && patienceMs > 0 && isConnected(socket); patienceMs -= 50) {
            frame = socket.recv(0);
        }
        JsonObject reply = frame == null ? null : GSON.fromJson(new String(frame, UTF_8), JsonObject.class);
        if (reply != null && !List.of(503, 504).contains(reply.get("status").getAsInt())) {
            SOCKETS.put(node, socket);
            return reply;
        }
        System.err.println(node + ": " + (reply == null ? "no reply" : reply));
        socket.close();
        Collections.rotate(NODES, -1 - NODES.indexOf(node));
        return null;
    }

    /** Returns the body of the reply. The request takes effect at most once. */
    static JsonElement call(String method, String path, Object body, Map<?, ?> options) throws InterruptedException {
        Number waitMs = (Number) (body instanceof Map<?, ?> fields ? fields : options).get("wait_ms");
        String request = GSON.toJson(Map.of(
            "method", method, "path", path, "body", body, "options", options, "once", MARKER, "sequence", ++sequence));
        JsonObject reply = null;
        for (int attempt = 0; attempt < 10; attempt++) {
            reply = ask(request, 7000 + (waitMs == null ? 0 : waitMs.intValue()));
            if (reply != null) {
                if (reply.get("status").getAsInt() < 300) return reply.get("body");
                if (attempt == 0 || reply.getAsJsonObject("headers").has("Dongting-Sealed")) throw new Refused(reply);
            }
            Thread.sleep(attempt * 250);
        }
        throw new IllegalStateException(
            "no node has served " + method + " " + path + "; its outcome is unknown: " + reply);
    }

    static JsonElement call(String method, String path, Object body) throws InterruptedException {
        return call(method, path, body, Map.of());
    }

    static void transact(List<?> operations, Object... conditions) throws InterruptedException {
        call("POST", "transaction", Map.of("if", conditions, "then", operations));
    }

    /** Prints the changes after the last page, or the state if that is null. Returns the new page. */
    static JsonObject watch(JsonObject last) throws InterruptedException {
        JsonObject page;
        try {
            var options = last == null ? Map.of("initial", true)
                : Map.of("after", last.get("next"), "cluster", last.get("cluster"), "wait_ms", 2000);
            page = call("GET", "watch/shop/totals/", NONE, options).getAsJsonObject();
        } catch (Refused refusal) {
            if (refusal.status != 410) throw refusal;
            System.out.println("missed some changes; the current state follows");
            return watch(null);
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
        return page;
    }

    static void order(int number) throws InterruptedException {
        transact(List.of(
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
            transact(List.of(put), Map.of("path", "shop/till", "lock", held.get("token")));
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
            // FENCED: the lease has ended.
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
            transact(List.of(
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
        transact(List.of(Map.of("do", "increment", "path", "shop/totals/billed", "by", 0))); // Creates it if necessary.
        JsonObject page = watch(null);
        for (int number = 1; number <= orders; number++) {
            order(number);
            while (!bill()) System.out.println("waiting for the lock");
            while (!ship()) System.out.println("waiting for a job");
            page = watch(page);
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        try {
            run(arguments.length > 0 ? Integer.parseInt(arguments[0]) : 3);
        } finally {
            SOCKETS.values().forEach(ZMQ.Socket::close);
            CONTEXT.term();
        }
    }
}
