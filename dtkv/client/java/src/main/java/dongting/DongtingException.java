package dongting;

/** A call has failed. A write has not taken effect, unless the exception is one of the two subclasses. */
public class DongtingException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final String code;

    DongtingException(String code, String message) {
        super(code + ": " + message);
        this.code = code;
    }

    /** Returns the name of the result code, such as {@code NOT_FOUND}. */
    public String code() {
        return code;
    }

    /** Tests the result code. */
    public boolean is(String name) {
        return code.equals(name);
    }

    boolean isOutage() {
        return is("TIMEOUT") || is("OUTCOME_UNKNOWN");
    }
}
