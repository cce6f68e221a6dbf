package idgen.spring;

import idgen.IdgenException;
import idgen.Ids;
import idgen.Sequence;
import idgen.hibernate.Handles;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;

/** The application's generators and sequences, by name. They are closed when the application shuts down. */
public final class Generators implements Handles, AutoCloseable {
    private static final String DEFAULT = "default";

    private final Opener opener;
    private final Map<String, Ids> generators = new TreeMap<>();
    private final Map<String, Sequence> sequences = new ConcurrentHashMap<>();
    private final List<BiConsumer<String, Sequence>> watchers = new CopyOnWriteArrayList<>();

    Generators(IdgenProperties properties, Opener opener, Ids usual) {
        this.opener = opener;
        if (properties.generators().containsKey(DEFAULT)) {
            throw new IllegalArgumentException("the generator name 'default' is reserved; set idgen.scheme instead");
        }
        // An application with several beans of its own has no default.
        Optional.ofNullable(usual).ifPresent(ids -> generators.put(DEFAULT, ids));
        try {
            properties.generators().forEach((name, settings) -> generators.put(name, opener.ids(settings)));
            properties.sequences().keySet().forEach(this::sequence);
        } catch (RuntimeException failure) {
            close();
            throw failure;
        }
    }

    /** Returns the generator that is configured under {@code idgen.generators} with this name. */
    @Override
    public Ids ids(String name) {
        Ids ids = generators.get(name.isEmpty() ? DEFAULT : name);
        if (ids == null) {
            throw new IllegalArgumentException("there is no generator '" + name + "'; add it to idgen.generators, "
                + "or use one of " + generators.keySet());
        }
        return ids;
    }

    /** Returns the store's sequence with this name. The first call opens it. */
    @Override
    public Sequence sequence(String name) {
        return sequences.computeIfAbsent(name, missing -> {
            Sequence opened = opener.sequence(name);
            watchers.forEach(watcher -> watcher.accept(name, opened));
            return opened;
        });
    }

    /** Closes all but the default generator, which is a bean of its own. */
    @Override
    public void close() {
        generators.keySet().stream().filter(name -> !name.equals(DEFAULT)).map(generators::get).forEach(Ids::close);
        for (Sequence sequence : sequences.values()) {
            try {
                sequence.close();
            } catch (IdgenException failure) {
                System.getLogger("idgen").log(System.Logger.Level.WARNING, failure.getMessage());
            }
        }
    }

    Map<String, Ids> all() {
        return generators;
    }

    /** Passes each sequence to the watcher, now or when it is opened. */
    void watchSequences(BiConsumer<String, Sequence> watcher) {
        watchers.add(watcher);
        sequences.forEach(watcher);
    }

    /** Actuator's status. It stays UP while a reserve serves. */
    String status() {
        return generators.values().stream().allMatch(Ids::canGenerate) ? "UP" : "DOWN";
    }

    Map<String, Object> details() {
        Map<String, Object> details = new TreeMap<>();
        // A mocked handle has no health.
        generators.forEach((name, ids) ->
            Optional.ofNullable(ids.health()).ifPresent(health -> details.put(name, health.message())));
        return details;
    }
}
