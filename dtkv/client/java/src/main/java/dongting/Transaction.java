package dongting;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Operations that take effect together or not at all. It is immutable: each method returns a longer one. */
public final class Transaction {
    private final Markers markers;
    private final List<Condition> conditions;
    private final List<Op<?>> then;
    private final List<Op<?>> otherwise;

    Transaction(Markers markers, List<Condition> conditions, List<Op<?>> then, List<Op<?>> otherwise) {
        this.markers = markers;
        this.conditions = conditions;
        this.then = then;
        this.otherwise = otherwise;
    }

    /** Adds conditions, all of which must hold. */
    public Transaction when(Condition... more) {
        return new Transaction(markers, join(conditions, List.of(more)), then, otherwise);
    }

    /** Adds operations that run if the conditions hold. */
    public Transaction then(Op<?>... more) {
        return new Transaction(markers, conditions, join(then, List.of(more)), otherwise);
    }

    /** Adds operations, or none, that run if a condition is false. That is then no longer an error. */
    public Transaction otherwise(Op<?>... more) {
        return new Transaction(markers, conditions, then,
                join(otherwise == null ? List.of() : otherwise, List.of(more)));
    }

    /** Runs the transaction. Without {@link #otherwise}, a false condition throws {@code CAS_MISMATCH}. */
    public Result commit() {
        JsonObject body = Json.object("if", conditions.stream().map(each -> each.json).toList(), "then", toJson(then));
        if (otherwise != null) {
            body.add("else", Json.GSON.toJsonTree(toJson(otherwise)));
        }
        JsonObject response = markers.write(Request.post("transaction", body));
        boolean succeeded = otherwise == null || Json.flag(response, "succeeded");
        return new Result(succeeded, succeeded ? then : otherwise,
                response.get("results") instanceof JsonArray results ? results : null);
    }

    /** Runs the transaction in another thread. Cancelling the future does not stop it. */
    public CompletableFuture<Result> commitAsync() {
        return CompletableFuture.supplyAsync(this::commit, Background.THREADS);
    }

    Transaction startingWith(Op<?> first) {
        if (otherwise != null) {
            throw new IllegalArgumentException("a job's transaction cannot have otherwise(), which would also run"
                    + " for a lost job; catch CAS_MISMATCH and commit another one");
        }
        return new Transaction(markers, conditions, join(List.of(first), then), otherwise);
    }

    private static List<JsonObject> toJson(List<Op<?>> ops) {
        return ops.stream().map(op -> op.json).toList();
    }

    private static <T> List<T> join(List<T> first, List<T> second) {
        return Stream.concat(first.stream(), second.stream()).toList();
    }

    /** The outcome of a transaction that has taken effect. */
    public static final class Result {
        private final boolean succeeded;
        private final List<Op<?>> ops;
        private final JsonArray results;

        private Result(boolean succeeded, List<Op<?>> ops, JsonArray results) {
            this.succeeded = succeeded;
            this.ops = ops;
            this.results = results;
        }

        /** Returns whether the conditions held. */
        public boolean succeeded() {
            return succeeded;
        }

        /** Returns the result of an operation that has run, or throws {@link ResultLostException}. */
        public <T> T get(Op<T> op) {
            int position = ops.indexOf(op);
            if (position < 0) {
                throw new IllegalArgumentException("the operation is not in the branch that has run");
            }
            if (op.reader == null) {
                return null;
            }
            if (results == null) {
                throw new ResultLostException();
            }
            return op.reader.apply(results.get(position).getAsJsonObject());
        }
    }
}
