import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/** A TCP proxy in front of a node, which loses replies or refuses all traffic. */
final class Proxy {
    final AtomicInteger lostReplies = new AtomicInteger();
    private final ServerSocket server = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private final AtomicReference<String> doomedRequest = new AtomicReference<>();
    private volatile boolean isParted;
    private volatile boolean losesAllReplies;

    Proxy(String nodeUrl) throws IOException {
        int port = URI.create(nodeUrl).getPort();
        start(() -> {
            while (true) {
                connect(server.accept(), new Socket(InetAddress.getLoopbackAddress(), port));
            }
        });
    }

    String url() {
        return "http://127.0.0.1:" + server.getLocalPort();
    }

    /** The next request that contains this text reaches the node, but its connection breaks before the reply. */
    void loseReplyTo(String text) {
        doomedRequest.set(text);
    }

    void loseAllReplies() {
        losesAllReplies = true;
    }

    void part() throws IOException {
        isParted = true;
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    void mend() {
        isParted = false;
        losesAllReplies = false;
    }

    private void connect(Socket client, Socket node) throws IOException {
        sockets.add(client);
        client.setTcpNoDelay(true);
        node.setTcpNoDelay(true);
        AtomicBoolean isDoomed = new AtomicBoolean();
        start(() -> copy(client, node, chunk -> {
            String text = doomedRequest.get();
            if (text != null && chunk.contains(text) && doomedRequest.compareAndSet(text, null)) {
                isDoomed.set(true);
            }
            return !isParted;
        }));
        start(() -> copy(node, client, chunk -> {
            if (isDoomed.get() || losesAllReplies) {
                lostReplies.incrementAndGet();
                return false;
            }
            return true;
        }));
    }

    private static void copy(Socket from, Socket to, Predicate<String> passes) throws IOException {
        try (Socket source = from; Socket target = to) {
            byte[] buffer = new byte[65536];
            int count = source.getInputStream().read(buffer);
            while (count > 0 && passes.test(new String(buffer, 0, count, ISO_8859_1))) {
                target.getOutputStream().write(buffer, 0, count);
                count = source.getInputStream().read(buffer);
            }
        }
    }

    private static void start(Loop loop) {
        Thread thread = new Thread(() -> {
            try {
                loop.run();
            } catch (IOException closed) {
                // Either side may close a connection at any time.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private interface Loop {
        void run() throws IOException;
    }
}
