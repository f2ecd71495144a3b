package dongting;

/** A write has taken effect once, but its result, such as a sum or an offset, is not available. */
public final class ResultLostException extends DongtingException {
    private static final long serialVersionUID = 1;

    ResultLostException() {
        super("RESULT_LOST", "the write has taken effect, but its response was lost and the cluster did not keep"
                + " the results; do not repeat it");
    }
}
