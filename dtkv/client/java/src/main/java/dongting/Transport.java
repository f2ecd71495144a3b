package dongting;

import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpConnectTimeoutException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SSLHandshakeException;

/** Repeats a request at one endpoint after another, until it has a definite answer or its time is up. */
final class Transport {
    static final System.Logger LOG = System.getLogger("dongting");
    /** The longest time for which a watch or a reader waits in one request. */
    static final Duration POLL = Duration.ofSeconds(20);
    /** The time for finding a node that answers, in a clean-up or after the wait that a caller has stated. */
    static final Duration SLACK = Duration.ofSeconds(4);
    /** A node may refuse a token that has just been made. All nodes know it after this time. */
    private static final Duration TOKEN_DELAY = Duration.ofSeconds(2);

    private final List<Endpoint> endpoints;
    private final Supplier<String> tokens;
    private final Duration timeout;
    private final AtomicInteger current = new AtomicInteger();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private volatile String newestToken;
    private volatile Deadline tokenIsKnown = Deadline.after(Duration.ZERO);

    Transport(List<Endpoint> endpoints, Supplier<String> tokens, Duration timeout) {
        this.endpoints = endpoints;
        this.tokens = tokens;
        this.timeout = timeout;
    }

    Deadline deadline(Request request) {
        return Deadline.after(timeout.plus(request.hold()));
    }

    /** Returns the deadline for a request of a call that has been told how long to wait. */
    Deadline deadline(Request request, Deadline wait) {
        return deadline(request).within(wait.left().plus(SLACK));
    }

    Response send(Request request) {
        return send(request, deadline(request));
    }

    Response sendWithin(Request request, Deadline wait) {
        return send(request, deadline(request, wait));
    }

    /** Returns a success or a definite error. The request must be numbered, or harmless to repeat. */
    Response send(Request request, Deadline deadline) {
        return new Call(request, deadline).run();
    }

    void close() {
        closed.complete(null);
    }

    private String token() throws IOException {
        try {
            String token = tokens.get();
            if (!Objects.equals(token, newestToken)) {
                tokenIsKnown = Deadline.after(TOKEN_DELAY);
                newestToken = token;
            }
            return token;
        } catch (RuntimeException failure) {
            throw new IOException("the token supplier failed: " + failure, failure);
        }
    }

    /** One request, and what is known about the copies that have been sent. */
    private final class Call {
        private final Request request;
        private final Deadline deadline;
        private Duration patience;
        private boolean mayHaveTakenEffect;
        private int untrusted;
        private String problem = "no time was left";

        Call(Request request, Deadline deadline) {
            this.request = request;
            this.deadline = deadline;
            patience = Deadline.min(Duration.ofSeconds(1), deadline.left().dividedBy(8));
        }

        Response run() {
            try {
                for (int attempt = 1; !deadline.hasPassed() && !closed.isDone(); attempt++) {
                    if (Thread.interrupted()) {
                        throw new InterruptedException();
                    }
                    int index = current.get();
                    Response response = attempt(endpoints.get(index), attempt == 1);
                    if (response != null) {
                        return response;
                    }
                    current.compareAndSet(index, (index + 1) % endpoints.size());
                    if (attempt % endpoints.size() == 0) {
                        long pause = ThreadLocalRandom.current().nextLong(25, 50) * Math.min(attempt, 10);
                        deadline.within(Duration.ofMillis(pause)).await(closed);
                    }
                }
            } catch (InterruptedException interrupt) {
                Thread.currentThread().interrupt();
                throw failure("INTERRUPTED", "the thread was interrupted");
            }
            throw closed.isDone() ? failure("CLOSED", "the client was closed")
                    : failure("TIMEOUT", "no node served the request in time; the last problem was: " + problem);
        }

        /** Returns null if the request should be repeated. */
        private Response attempt(Endpoint endpoint, boolean isFirst) throws InterruptedException {
            boolean wasInDoubt = mayHaveTakenEffect;
            Deadline silence = Deadline.after(patience);
            try {
                String token = token();
                mayHaveTakenEffect = true;
                Response response = Response.of(endpoint.send(request, token, patience, deadline, closed), isFirst);
                if (response.isOk() || response.isSealed()) {
                    return response;
                }
                mayHaveTakenEffect = wasInDoubt || response.mayHaveTakenEffect();
                problem = endpoint + ": " + response.exception().getMessage();
                if (response.status() >= 502 && response.status() <= 504) {
                    return null;
                }
                if (response.status() == 401 && (!Objects.equals(token, token()) || !tokenIsKnown.hasPassed())) {
                    return null;
                }
                if (mayHaveTakenEffect && request.isNumbered()) {
                    throw new OutcomeUnknownException(problem);
                }
                return response;
            } catch (ConnectException | HttpConnectTimeoutException | SSLHandshakeException notSent) {
                mayHaveTakenEffect = wasInDoubt;
                problem = endpoint + ": " + notSent;
                if (notSent.getCause() instanceof CertificateException && ++untrusted == endpoints.size()) {
                    throw failure("DENIED", "the node's certificate is not trusted; check its name, and pass its"
                            + " authority to the builder's trust(): " + problem);
                }
            } catch (IOException broken) {
                problem = endpoint + ": " + broken.getMessage();
                if (silence.hasPassed()) {
                    patience = patience.plus(patience.dividedBy(2)); // The link may only be slow.
                }
            }
            return null;
        }

        private DongtingException failure(String code, String message) {
            return mayHaveTakenEffect && request.isNumbered() ? new OutcomeUnknownException(message)
                    : new DongtingException(code, message);
        }
    }
}
