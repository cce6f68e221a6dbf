package idgen;

import java.lang.ref.Reference;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;

/**
 * Issues the numbers of a named sequence: 1, 2, 3. No number comes twice, but some can be missing. All
 * threads can share one handle. It throws the same exceptions as {@link Ids}.
 */
public final class Sequence implements AutoCloseable, LongSupplier {
    private final String name;
    private final Handle handle;

    private Sequence(String name, long address) {
        this.name = name;
        this.handle = new Handle(address);
    }

    /** Opens a sequence that exists in the store of {@code IDGEN_STORE}, or else in the state folder. */
    public static Sequence open(String name) {
        return builder(name).open();
    }

    /** Prepares {@link #open} with other settings. */
    public static Builder builder(String name) {
        return new Builder(name);
    }

    /** Returns the name. */
    public String name() {
        return name;
    }

    /** Returns the next number. */
    public long nextLong() {
        try {
            return Native.nextNumber(handle.address);
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    /** The same as {@link #nextLong}. */
    @Override
    public long getAsLong() {
        return nextLong();
    }

    /** Returns from 1 to 10,000,000 neighbouring numbers. */
    public long[] nextLongs(int count) {
        return handle.call(sequence -> Native.nextNumbers(sequence, count));
    }

    /** Returns the next number as text. A dated sequence has only texts, such as {@code INV-2026-00001}. */
    public String nextString() {
        return nextStrings(1).get(0);
    }

    /** Returns from 1 to 10,000,000 neighbouring numbers as texts. */
    public List<String> nextStrings(int count) {
        return List.of(handle.call(sequence -> Native.nextTexts(sequence, count)));
    }

    /** Gives back the unused numbers if it can. The end of the process does that too. */
    @Override
    public void close() {
        handle.close();
    }

    /** The settings of a handle. */
    public static final class Builder {
        private final String name;
        private String store;
        private long createAt = -1;

        private Builder(String name) {
            this.name = Objects.requireNonNull(name, "name");
        }

        /** Sets the store: the address of a server, or a folder whose path is absolute or begins with a dot. */
        public Builder store(String store) {
            this.store = Objects.requireNonNull(store, "store");
            return this;
        }

        /**
         * Creates the sequence if it is missing, with this first number. Numbers then repeat if the store
         * loses all its data, so prefer the command {@code idgen sequence create}.
         */
        public Builder createAt(long first) {
            if (first < 0) {
                throw new IllegalArgumentException("the first number, " + first + ", is negative");
            }
            this.createAt = first;
            return this;
        }

        /** Opens the handle. */
        public Sequence open() {
            return new Sequence(name, Native.openSequence(name, store, createAt));
        }
    }
}
