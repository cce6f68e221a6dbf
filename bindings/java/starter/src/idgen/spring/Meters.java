package idgen.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.Timer;
import java.util.TimerTask;
import java.util.function.Supplier;

/** Passes the library's metrics to Micrometer, and removes them again when the application shuts down. */
final class Meters implements MeterBinder, AutoCloseable {
    /** Micrometer does not announce a scrape, so a timer looks for handles that were opened or closed. */
    private static final long UPDATE_MILLIS = 5_000;

    private final Generators generators;
    private final boolean includesProcess;
    private final Startup startup;
    private final NameWatch watch;
    /** What {@link #close} must undo. It also keeps the meters' objects alive, which Micrometer holds weakly. */
    private final List<Runnable> removals = new ArrayList<>();
    /** The names of the sequences that {@link Generators} has opened. */
    private final Set<String> sequences = new HashSet<>();
    private final List<OtherHandles> allOthers = new ArrayList<>();
    private boolean isClosed;

    Meters(Generators generators, boolean includesProcess, Startup startup, NameWatch watch) {
        this.generators = generators;
        this.includesProcess = includesProcess;
        this.startup = startup;
        this.watch = watch;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        generators.all().forEach((name, ids) -> bindHandle(registry, Tags.of("generator", name), ids::metrics));
        generators.watchSequences((name, handle) -> bindSequence(registry, name, handle::metrics));
        if (includesProcess) {
            startup.whenDone(() -> bindProcess(registry));
        }
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        removals.forEach(Runnable::run);
        removals.clear();
    }

    private synchronized void bindSequence(MeterRegistry registry, String name, Supplier<String> text) {
        sequences.add(name);
        allOthers.forEach(others -> others.leaveSequence(name));
        bindHandle(registry, Tags.of("sequence", name), text);
    }

    private synchronized void bindHandle(MeterRegistry registry, Tags tags, Supplier<String> text) {
        if (isClosed) {
            return;
        }
        var meters = new HandleMeters(registry, tags, text);
        meters.register(new Samples(text.get()), Set.of());
        removals.add(meters::remove);
    }

    private synchronized void bindProcess(MeterRegistry registry) {
        if (isClosed) {
            return;
        }
        var process = new ProcessMeters(registry);
        List<OtherHandles> others = watch.targets(registry).stream()
            .map(target -> new OtherHandles(target, generators.all(), sequences, watch)).toList();
        allOthers.addAll(others);
        var timer = new Timer("idgen-meters", true);
        removals.addAll(List.of(timer::cancel, process::remove, () -> others.forEach(OtherHandles::remove)));

        update(process, others);
        timer.schedule(new TimerTask() {
            @Override
            public void run() {
                update(process, others);
            }
        }, UPDATE_MILLIS, UPDATE_MILLIS);
    }

    private synchronized void update(ProcessMeters process, List<OtherHandles> others) {
        if (!isClosed) {
            Samples samples = process.read();
            others.forEach(target -> target.update(samples));
        }
    }
}
