package dongting;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.Arrays;
import java.util.List;

/** The path of a key, directory, lock or topic: a list of names. No name is ever split or left out. */
public final class KeyPath {
    /** The whole tree. It can be listed and watched, but not written or deleted. */
    public static final KeyPath ROOT = new KeyPath("");

    private final String url;

    private KeyPath(String url) {
        this.url = url;
    }

    /** Joins names, which may contain dots and slashes. An empty name is refused. */
    public static KeyPath of(String first, String... more) {
        KeyPath path = ROOT.child(first);
        for (String name : more) {
            path = path.child(name);
        }
        return path;
    }

    /** Appends one name. */
    public KeyPath child(String name) {
        return child(Value.of(name));
    }

    /** Appends one name, which does not have to be text. */
    public KeyPath child(Value name) {
        String bytes = new String(name.bytes(), ISO_8859_1);
        if (bytes.isEmpty()) {
            throw new IllegalArgumentException("a name below \"" + this + "\" is empty");
        }
        String segment = encode(bytes.replace("%", "%25").replace(".", "%2E"));
        return new KeyPath(url.isEmpty() ? segment : url + "/" + segment);
    }

    /** Returns the names, from the top down. */
    public List<Value> names() {
        return url.isEmpty() ? List.of() : Arrays.stream(url.split("/")).map(KeyPath::unescape).toList();
    }

    /** Returns the last name as text. The root's name is empty. */
    public String name() {
        return unescape(url.substring(url.lastIndexOf('/') + 1)).text();
    }

    /** Reads a response's path. It is encoded again, so that equal paths have equal URLs. */
    static KeyPath fromUrl(String url) {
        String bytes = new String(url.getBytes(UTF_8), ISO_8859_1);
        return new KeyPath(String.join("/", Arrays.stream(bytes.split("/")).map(s -> encode(decode(s))).toList()));
    }

    /** Appends names as the store spells them: escaped, and joined by dots. */
    KeyPath below(byte[] dotted) {
        return new KeyPath(directoryUrl() + encode(new String(dotted, ISO_8859_1)).replace('.', '/'));
    }

    String url() {
        if (url.isEmpty()) {
            throw new IllegalArgumentException("this call needs a path with at least one name, not the root");
        }
        return url;
    }

    String directoryUrl() {
        return url.isEmpty() ? "" : url + "/";
    }

    private static String encode(String bytes) {
        return URLEncoder.encode(bytes, ISO_8859_1).replace("+", "%20");
    }

    private static String decode(String segment) {
        return URLDecoder.decode(segment.replace("+", "%2B"), ISO_8859_1);
    }

    private static Value unescape(String segment) {
        String name = decode(segment).replace("%-", "").replace("%2E", ".").replace("%25", "%");
        return Value.of(name.getBytes(ISO_8859_1));
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof KeyPath path && url.equals(path.url);
    }

    @Override
    public int hashCode() {
        return url.hashCode();
    }

    /** Returns the path as dtctl spells it, such as {@code hosts.10%2E0%2E0%2E5}. */
    @Override
    public String toString() {
        return URLDecoder.decode(url.replace('/', '.'), UTF_8);
    }
}
