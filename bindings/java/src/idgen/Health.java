package idgen;

import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The state of a handle's lease.
 *
 * @param state whether the store renews the lease
 * @param message a description of the state, including the store's error if there is one
 * @param node the node id; empty if the scheme needs none, or the handle has none at the moment
 * @param reserve how long generation can continue during a store outage; empty if the store has no reserve
 */
public record Health(State state, String message, OptionalLong node, Optional<Duration> reserve) {
    /** Whether the store renews a lease. */
    public enum State {
        /** The lease is being renewed, or the scheme needs no lease. */
        GOOD,
        /** The last renewal failed, or the timestamps in ids are wrong. See {@link Ids#canGenerate}. */
        DEGRADED,
        /** The handle has no node id, and keeps trying to get one. */
        HOMELESS
    }

    static Health of(String[] parts) {
        return new Health(
            State.valueOf(parts[0].toUpperCase(Locale.ROOT)),
            parts[1],
            Inspection.unsigned(parts[2]),
            Optional.ofNullable(parts[3]).map(Long::parseLong).map(Duration::ofMillis));
    }
}
