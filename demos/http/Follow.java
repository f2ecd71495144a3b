// Follow prints a subtree as JSON, and prints it again whenever it changes. See demos/README.md.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

public class Follow {
    // A watch sends a keep-alive every 10 seconds, so a longer silence means that the node is gone.
    static final int SILENCE_MS_MAX = 30_000;

    static final String URL = System.getenv().getOrDefault("DONGTING_URL", "").replaceAll("/+$", "");
    static final String TOKEN = System.getenv().getOrDefault("DONGTING_TOKEN", "");
    static final String CA = System.getenv().getOrDefault("DONGTING_CA", "");
    static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);

    static String last = ""; // The document that was printed last.

    /** A response with a status other than 200. */
    static class Refusal extends IOException {
        final int status;

        Refusal(int status, String body) {
            super("status " + status + ": " + body.strip());
            this.status = status;
        }
    }

    static InputStream get(String route) throws IOException {
        var request = (HttpURLConnection) URI.create(URL + "/v1/" + route).toURL().openConnection();
        request.setConnectTimeout(SILENCE_MS_MAX);
        request.setReadTimeout(SILENCE_MS_MAX);
        if (!TOKEN.isEmpty()) {
            request.setRequestProperty("Authorization", "Bearer " + TOKEN);
        }
        int status = request.getResponseCode();
        if (status != 200) {
            try (var body = request.getErrorStream()) {
                throw new Refusal(status, body == null ? "" : new String(body.readNBytes(4096), UTF_8));
            }
        }
        return request.getInputStream();
    }

    static void read(String path) throws IOException {
        try (var body = get("documents/" + path)) {
            String document = new String(body.readAllBytes(), UTF_8);
            if (!document.equals(last)) {
                last = document;
                OUT.println(document.strip()); // Your program calls its JSON parser here.
            }
        }
    }

    /**
     * Throws when the watch or a read fails. The first read waits for the event "ready", so that no
     * change can fall between the read and the start of the watch.
     */
    static void watch(String path) throws IOException {
        try (var lines = new BufferedReader(new InputStreamReader(get("watch/" + path + "?names"), UTF_8))) {
            boolean stopped = false;
            boolean outdated = false;
            for (String line; (line = lines.readLine()) != null; ) {
                stopped |= line.equals("event: away") || line.equals("event: ended");
                if (line.startsWith("data: ")) {
                    if (stopped && line.contains("\"DENIED\"")) { // A watch reports this as an event.
                        throw new Refusal(403, line.substring(6));
                    }
                    if (stopped) {
                        throw new IOException("the watch has stopped: " + line.substring(6));
                    }
                    outdated = true;
                }
                if (outdated && !lines.ready()) { // One read serves all events that have arrived.
                    read(path);
                    outdated = false;
                }
            }
        }
        throw new IOException("the watch was interrupted");
    }

    static void trust(String file) throws IOException, GeneralSecurityException {
        var roots = KeyStore.getInstance(KeyStore.getDefaultType());
        roots.load(null, null);
        try (var pem = new FileInputStream(file)) {
            for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(pem)) {
                roots.setCertificateEntry("ca" + roots.size(), certificate);
            }
        }
        if (roots.size() == 0) {
            throw new IOException(file + " contains no certificate");
        }
        var managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        managers.init(roots);
        var tls = SSLContext.getInstance("TLS");
        tls.init(null, managers.getTrustManagers(), null);
        HttpsURLConnection.setDefaultSSLSocketFactory(tls.getSocketFactory());
    }

    static void fail(String reason) {
        System.err.println(reason);
        System.exit(1);
    }

    public static void main(String[] arguments) throws InterruptedException {
        if (URL.isEmpty() || arguments.length != 1) {
            fail("usage: DONGTING_URL=URL [DONGTING_TOKEN=TOKEN] [DONGTING_CA=FILE] java Follow.java PATH");
        }
        try {
            if (!CA.isEmpty()) {
                trust(CA);
            }
        } catch (IOException | GeneralSecurityException error) {
            fail("cannot read DONGTING_CA: " + error.getMessage());
        }
        String path = arguments[0];
        while (true) {
            try {
                watch(path);
            } catch (IOException error) {
                int status = error instanceof Refusal ? ((Refusal) error).status : 0;
                if (status == 400 || status == 401 || status == 403) { // Trying again would not help.
                    fail("cannot follow " + path + ": " + error.getMessage());
                }
                System.err.println("cannot follow " + path + ", trying again: " + error);
            }
            Thread.sleep(1000);
        }
    }
}
