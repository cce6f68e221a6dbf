package idgen;

import java.io.NotSerializableException;
import java.io.Serializable;
import java.lang.ref.WeakReference;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;

/** The handles that belong to the whole JVM: those of {@link Ids#shared}, and all deserialised ones. */
final class Shared {
    private static final Map<Settings, Ids> IDS = new ConcurrentHashMap<>();
    private static final Map<SequenceCopy, Sequence> SEQUENCES = new ConcurrentHashMap<>();
    /** The handles that were serialised here, and the settings of their copies. */
    private static final Map<Ids, Settings> SENT = Collections.synchronizedMap(new WeakHashMap<>());
    /** The copies of derived handles. A field can have countless values, so this map keeps none of them alive. */
    private static final Map<Derived, WeakReference<Ids>> DERIVED = new WeakHashMap<>();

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

    /** Returns the copy of a derived handle that this JVM already has, or else this new one. */
    static synchronized Ids derived(Ids copy) {
        // The entry must get the key of the handle that stays, and `put` would keep an older key.
        WeakReference<Ids> entry = DERIVED.remove(copy.derived);
        Ids kept = Objects.requireNonNullElse(entry == null ? null : entry.get(), copy);
        DERIVED.put(kept.derived, new WeakReference<>(kept));
        return kept;
    }

    /** Returns the serialised form of a handle that was opened. */
    static Settings serialised(Ids original, Settings settings, Handle handle) throws NotSerializableException {
        if (settings == null) {
            throw new NotSerializableException("each copy of a test handle would generate the same ids");
        }
        if (settings.origin() != null) {
            return settings;
        }
        Settings copy = settings.forCopy(handle.origin(settings.sendsPassword()));
        SENT.put(original, copy);
        return copy;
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
