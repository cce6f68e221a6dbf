package idgen;

import java.io.Serializable;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * A named sequence of plain numbers: 1, 2, 3. Numbers never repeat, but there can be gaps. The handle is
 * thread-safe, throws the same exceptions as {@link Ids}, and can be serialised in the same way.
 */
@SuppressWarnings("serial") // writeReplace keeps the fields out of streams
public final class Sequence implements AutoCloseable, LongSupplier, Serializable {
    /** A handle takes a run of numbers, if it has had this many calls within a millisecond. */
    private static final int BUSY_CALLS = 256;
    private static final int RUN_LENGTH = 4096;
    /** The handles that are not closed or collected. Its lock guards it. */
    private static final Set<Sequence> OPEN = Collections.newSetFromMap(new WeakHashMap<>());

    private final String name;
    private final Handle handle;
    private final CallerQueue callers;
    private final boolean sendsPassword;
    /** What this handle was deserialised from, or null. */
    private final Shared.SequenceCopy copied;
    /** A thread holds this while it changes the next fields, and never while it waits. */
    private final Object turn = new Object();
    private volatile Run run;
    private int calls;
    private long countedSince;
    /** How many native calls are taking or counting numbers. A run must not begin among them. */
    private int takers;

    private Sequence(String name, long address, boolean sendsPassword, Shared.SequenceCopy copied) {
        this.name = name;
        this.handle = new Handle(address);
        this.callers = new CallerQueue(name);
        this.sendsPassword = sendsPassword;
        this.copied = copied;
        synchronized (OPEN) {
            OPEN.add(this);
        }
    }

    static Sequence copy(Shared.SequenceCopy copied) {
        long address = Pending.address(Native.copySequence(copied.name(), copied.origin()));
        return new Sequence(copied.name(), address, false, copied);
    }

    /** Returns the unused numbers of all runs before the call, so that the metrics do not count them as issued. */
    static <T> T withoutRuns(Supplier<T> call) {
        List<Sequence> all;
        synchronized (OPEN) {
            all = OPEN.stream().toList();
        }

        all.forEach(Sequence::suspendRuns);
        try {
            return call.get();
        } finally {
            all.forEach(Sequence::resumeRuns);
        }
    }

    /** Opens an existing sequence in the store in {@code IDGEN_STORE}. */
    public static Sequence open(String name) {
        return builder(name).open();
    }

    /** Returns a builder for opening a sequence with custom settings. */
    public static Builder builder(String name) {
        return new Builder(name);
    }

    /** Returns the name. */
    public String name() {
        return name;
    }

    /** Returns the next number. */
    public long nextLong() {
        long number = tryNext();
        return number == Native.NONE ? nextLongs(1)[0] : number;
    }

    /** The same as {@link #nextLong}. */
    @Override
    public long getAsLong() {
        return nextLong();
    }

    /** Returns {@code count} consecutive numbers, from 1 to 10,000,000. */
    public long[] nextLongs(int count) {
        return withoutRun(sequence -> callers.take(
            () -> Native.tryNumbers(sequence, count),
            () -> Pending.longs(Native.takeNumbers(sequence, count))));
    }

    /** Returns the next number as a string. A dated sequence has only strings, such as {@code INV-2026-00001}. */
    public String nextString() {
        long number = tryNext();
        return number == Native.NONE ? nextStrings(1).getFirst() : Long.toString(number);
    }

    /** Returns {@code count} consecutive numbers as strings, from 1 to 10,000,000. */
    public List<String> nextStrings(int count) {
        String[] texts = withoutRun(sequence -> callers.take(
            () -> Native.tryTexts(sequence, count),
            () -> Pending.strings(Native.takeTexts(sequence, count))));
        return List.of(texts);
    }

    /**
     * Returns unused numbers to the store if possible. This also happens when the process exits. A deserialised
     * handle stays open. If the store does not answer, this throws an {@link UnavailableException} after closing.
     */
    @Override
    public void close() {
        withoutRun(sequence -> {
            if (copied == null) {
                synchronized (OPEN) {
                    OPEN.remove(this);
                }
                handle.close();
            }
            return null;
        });
    }

    /** Returns the metrics in the OpenMetrics text format. */
    public String metrics() {
        return withoutRun(Native::metrics);
    }

    /** Returns a number of a plain sequence if one is in memory, and otherwise {@link Native#NONE}. */
    private long tryNext() {
        Run current = run;
        long number = current == null ? Native.NONE : current.next();
        return number == Native.NONE ? fromMemory() : number;
    }

    private long fromMemory() {
        synchronized (turn) {
            // Another thread may have just begun one.
            long number = run == null ? Native.NONE : run.next();
            if (number != Native.NONE || takers > 0) {
                return number;
            }
            boolean isBusy = run == null ? isBusy() : run.issued() >= BUSY_CALLS;
            if (run != null || isBusy) {
                exchange(run == null ? 0 : run.end(), isBusy ? RUN_LENGTH : 0);
            }
            return run == null ? handle.call(Native::tryNumber) : run.first;
        }
    }

    private boolean isBusy() {
        if (++calls % BUSY_CALLS != 0) {
            return false;
        }
        long before = countedSince;
        countedSince = System.nanoTime();
        return countedSince - before < TimeUnit.MILLISECONDS.toNanos(1);
    }

    /** Returns the run's unused numbers before the call, so that numbers stay in order and have no gap. */
    private <T> T withoutRun(LongFunction<T> method) {
        suspendRuns();
        try {
            return handle.call(method);
        } finally {
            resumeRuns();
        }
    }

    private void suspendRuns() {
        synchronized (turn) {
            if (run != null) {
                exchange(run.end(), 0);
            }
            takers++;
        }
    }

    private void resumeRuns() {
        synchronized (turn) {
            takers--;
        }
    }

    private void exchange(long unused, long count) {
        long[] parts = handle.call(sequence -> Native.exchange(sequence, unused, count));
        run = parts.length == 0 ? null : new Run(parts);
    }

    private Object writeReplace() {
        return copied != null ? copied : new Shared.SequenceCopy(name, handle.origin(sendsPassword));
    }

    /** A builder for a handle with custom settings. */
    public static final class Builder {
        private final String name;
        private String store;
        private long createAt = -1;
        private boolean sendPassword;

        private Builder(String name) {
            this.name = Objects.requireNonNull(name, "name");
        }

        /** Sets the store: the address of a server, or a folder whose path is absolute or begins with a dot. */
        public Builder store(String store) {
            this.store = Objects.requireNonNull(store, "store");
            return this;
        }

        /**
         * Creates the sequence with this first number if it does not exist. A blank store refuses that until
         * {@code idgen store setup} has prepared it, unless the store is a folder's path.
         */
        public Builder createAt(long first) {
            if (first < 0) {
                throw new IllegalArgumentException("createAt must not be negative, but is " + first);
            }
            this.createAt = first;
            return this;
        }

        /** Sets whether the serialised handle has the store's password: see {@link Ids.Builder#sendPassword}. */
        public Builder sendPassword(boolean sendPassword) {
            this.sendPassword = sendPassword;
            return this;
        }

        /** Opens the handle. */
        public Sequence open() {
            return new Sequence(name, Pending.address(Native.openSequence(name, store, createAt)), sendPassword, null);
        }
    }
}
