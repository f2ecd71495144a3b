package dongting;

/** A write may have taken effect, or may still do so. Calling it again can apply it twice. */
public final class OutcomeUnknownException extends DongtingException {
    private static final long serialVersionUID = 1;

    OutcomeUnknownException(String cause) {
        super("OUTCOME_UNKNOWN", "the write may or may not have taken effect: " + cause);
    }
}
