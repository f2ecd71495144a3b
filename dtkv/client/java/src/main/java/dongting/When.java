package dongting;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Objects;

/** When a timer fires. */
public final class When {
    final JsonObject json;

    private When(Object... fields) {
        json = Json.object(fields);
    }

    /** Once, after a delay. */
    public static When after(Duration delay) {
        return new When("delay_ms", Math.max(0, delay.toMillis()));
    }

    /** Once, at a time. */
    public static When at(Instant time) {
        return new When("at_ms", time.toEpochMilli());
    }

    /** Repeatedly, by a cron expression. The zone must have a name, such as UTC or Asia/Tokyo. */
    public static When cron(String expression, ZoneId zone) {
        String name = zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId();
        if (!ZoneId.getAvailableZoneIds().contains(name)) {
            throw new IllegalArgumentException("the zone must have a name such as Asia/Tokyo, but is " + zone);
        }
        return new When("cron", Objects.requireNonNull(expression), "zone", name);
    }
}
