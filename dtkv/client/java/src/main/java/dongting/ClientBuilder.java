package dongting;

import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** The options of a client. */
public final class ClientBuilder {
    private final List<String> urls;
    private final HttpClient.Builder http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
            .executor(Runnable::run); // Reading a response never blocks, so it needs no further thread.
    private Duration timeout = Duration.ofSeconds(30);
    private Supplier<String> token = () -> null;
    private KeyPath markers;
    private boolean expectsTls;

    ClientBuilder(List<String> urls) {
        if (urls.isEmpty() || !urls.stream().allMatch(url -> url.matches("https?://[^\\s/?#@,]+(/[^\\s?#,]*)?"))) {
            throw new IllegalArgumentException("expected one or more URLs such as https://db1:9334, but got " + urls);
        }
        this.urls = urls;
    }

    /** Sets how long a call may take, with all its repetitions. The default is 30 seconds. */
    public ClientBuilder timeout(Duration limit) {
        if (Json.millis(limit) > Markers.LIFETIME.toMillis() / 2) {
            throw new IllegalArgumentException("the timeout must be at most 30 minutes, but is " + limit);
        }
        timeout = limit;
        return this;
    }

    /** Authenticates with a token from {@code dtctl token new}. */
    public ClientBuilder token(String text) {
        checkToken(text);
        return token(() -> text);
    }

    /** Asks for the token before each attempt, so that you can replace it. An exception fails only that attempt. */
    public ClientBuilder token(Supplier<String> source) {
        Objects.requireNonNull(source);
        token = () -> checkToken(source.get());
        return this;
    }

    /** The JDK would refuse such a header too, but with the token in its message. */
    private static String checkToken(String text) {
        if (!text.strip().matches("\\p{Graph}+")) {
            throw new IllegalArgumentException("the token must be one word of printable ASCII characters");
        }
        return text.strip();
    }

    /** Trusts only the certificate authorities in a PEM file, instead of the JDK's. */
    public ClientBuilder trust(Path pemFile) throws IOException {
        try (InputStream input = Files.newInputStream(pemFile)) {
            KeyStore roots = KeyStore.getInstance(KeyStore.getDefaultType());
            roots.load(null, null);
            for (Certificate root : CertificateFactory.getInstance("X.509").generateCertificates(input)) {
                roots.setCertificateEntry("root" + roots.size(), root);
            }
            if (roots.size() == 0) {
                throw new IOException(pemFile + " has no certificate");
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(roots);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return sslContext(context);
        } catch (GeneralSecurityException failure) {
            throw new IOException("cannot read the certificates in " + pemFile, failure);
        }
    }

    /** Uses your own TLS configuration. */
    public ClientBuilder sslContext(SSLContext context) {
        http.sslContext(context);
        expectsTls = true;
        return this;
    }

    /** Sets the directory for the markers of numbered writes. The default is {@code once.PRINCIPAL}. */
    public ClientBuilder markers(KeyPath directory) {
        markers = KeyPath.fromUrl(directory.url());
        return this;
    }

    /** Returns the client. The first call makes the first connection. */
    public Dongting build() {
        if (expectsTls && urls.stream().anyMatch(url -> url.startsWith("http:"))) {
            throw new IllegalArgumentException("TLS is configured, so every URL must begin with https: " + urls);
        }
        HttpClient client = http.build();
        List<Endpoint> endpoints = urls.stream().map(url -> new Endpoint(client, url)).toList();
        return new Dongting(new Transport(endpoints, token, timeout), markers);
    }
}
