package dongting;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/** Sends requests to one node. While a response is late, small probes tell a slow node from a dead one. */
final class Endpoint {
    /** A live node answers within this time, if only with 504. Otherwise that one connection is dead. */
    private static final Duration ANSWER_TIME = Duration.ofSeconds(10);
    private static final int SLOWEST_BYTES_PER_MS = 10;

    private final HttpClient http;
    private final String url;
    private volatile long heardAt = System.nanoTime();
    private Deadline nextProbe = Deadline.after(Duration.ZERO);

    Endpoint(HttpClient http, String url) {
        this.http = http;
        this.url = url.replaceAll("/+$", "");
    }

    /** Gives up if the node is silent for three times the patience, at the deadline, or once the client is closed. */
    HttpResponse<byte[]> send(Request request, String token, Duration patience, Deadline deadline, Future<?> closed)
            throws IOException, InterruptedException {
        Future<HttpResponse<byte[]>> response = start(request, token, patience);
        try {
            int silentPeriods = 0;
            long heardBefore = heardAt;
            while (!deadline.within(patience).await(response)) {
                silentPeriods = heardAt == heardBefore ? silentPeriods + 1 : 0;
                heardBefore = heardAt;
                if (silentPeriods == 3 || deadline.hasPassed() || closed.isDone()) {
                    throw new IOException("no response");
                }
                probe(token, patience);
            }
            return response.get();
        } catch (ExecutionException failure) {
            // HttpClient.send wraps an exception in another of the same kind.
            Throwable cause = failure.getCause().getCause() instanceof IOException inner ? inner : failure.getCause();
            throw cause instanceof IOException broken ? broken : new IOException(cause);
        } finally {
            response.cancel(true); // This closes the connection of a request that is given up.
        }
    }

    private synchronized void probe(String token, Duration patience) {
        if (nextProbe.hasPassed() || nextProbe.left().compareTo(patience) > 0) {
            nextProbe = Deadline.after(patience.dividedBy(2));
            start(Request.get("self"), token, patience);
        }
    }

    private Future<HttpResponse<byte[]>> start(Request request, String token, Duration patience) {
        Duration upload = Duration.ofMillis(request.body().length / SLOWEST_BYTES_PER_MS);
        HttpRequest.Builder builder = HttpRequest.newBuilder(URI.create(url + "/v1/" + request.target()))
                .method(request.method(), HttpRequest.BodyPublishers.ofByteArray(request.body()))
                .header("Content-Type", "application/json")
                .timeout(ANSWER_TIME.plus(request.hold()).plus(upload).plus(patience));
        if (token != null) {
            builder.header("Authorization", "Bearer " + token);
        }
        // With up to two processors, sendAsync would start a new thread for each response.
        return Background.THREADS.submit(() -> http.send(builder.build(), head -> {
            heardAt = System.nanoTime();
            return HttpResponse.BodyHandlers.ofByteArray().apply(head);
        }));
    }

    @Override
    public String toString() {
        return url;
    }
}
