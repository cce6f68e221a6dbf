package idgen;

import java.io.Serializable;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;

/** The handles that belong to the whole JVM: those of {@link Ids#shared}, and all deserialised ones. */
final class Shared {
    private static final Map<Settings, Ids> IDS = new ConcurrentHashMap<>();
    private static final Map<SequenceCopy, Sequence> SEQUENCES = new ConcurrentHashMap<>();
    /** The handles that were serialised here, and the settings of their copies. */
    private static final Map<Ids, Settings> SENT = Collections.synchronizedMap(new WeakHashMap<>());

    private Shared() {
    }

    /** The serialised form of a {@link Sequence}. */
    record SequenceCopy(String name, String origin) implements Serializable {
        private Object readResolve() {
            return SEQUENCES.computeIfAbsent(this, missing -> Sequence.copy(this));
        }
    }

    static Ids ids(Settings settings) {
        // Unlike `computeIfAbsent`, this never waits while another thread opens another handle.
        Ids known = IDS.get(settings);
        return known != null ? known : IDS.computeIfAbsent(settings, Shared::open);
    }

    static void remember(Ids original, Settings copy) {
        SENT.put(original, copy);
    }

    /** A copy uses the lease of its original if that is open here. */
    private static Ids open(Settings settings) {
        synchronized (SENT) {
            for (var sent : SENT.entrySet()) {
                Ids original = sent.getKey();
                Ids copy = original != null && sent.getValue().equals(settings) ? original.share(settings) : null;
                if (copy != null) {
                    return copy;
                }
            }
        }
        return new Ids(settings.open(), settings, true);
    }
}
