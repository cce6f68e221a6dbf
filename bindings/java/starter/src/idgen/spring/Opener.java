package idgen.spring;

import idgen.Ids;
import idgen.Sequence;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;
import org.springframework.util.FileSystemUtils;

/** Opens handles in the application's store. */
final class Opener implements AutoCloseable {
    private final IdgenProperties properties;
    private final ApplicationContext context;
    private final Optional<String> store;
    /** The store of a database in memory, which ends with the application too. Otherwise null. */
    private final Path temporary;

    Opener(IdgenProperties properties, ApplicationContext context) throws IOException {
        this.properties = properties;
        this.context = context;
        StoreOverride.check(properties.store(), context.getEnvironment());

        if (properties.store() != null && JdbcAddress.isInMemory(properties.store(), context)) {
            temporary = Files.createTempDirectory("idgen").toAbsolutePath();
            store = Optional.of(temporary.toString());
            System.getLogger("idgen").log(System.Logger.Level.WARNING,
                "the data source is an in-memory database, so ids and sequences are unique only within this run");
            return;
        }
        temporary = null;
        store = Optional.ofNullable(properties.store()).map(text -> JdbcAddress.resolve(text, context));
    }

    Ids ids(IdgenProperties.Generator settings) {
        if (!settings.scheme().startsWith("classpath:") && !settings.scheme().startsWith("file:")) {
            return ids(settings.scheme(), settings);
        }
        // The native library cannot read from a jar.
        try (InputStream resource = context.getResource(settings.scheme()).getInputStream()) {
            Path copy = Files.createTempFile("idgen", ".toml");
            try {
                return ids(Files.write(copy, resource.readAllBytes()).toString(), settings);
            } catch (IllegalArgumentException wrong) {
                throw new IllegalArgumentException(wrong.getMessage().replace(copy.toString(), settings.scheme()));
            } finally {
                Files.delete(copy);
            }
        } catch (IOException cause) {
            throw new UncheckedIOException("cannot read " + settings.scheme(), cause);
        }
    }

    Sequence sequence(String name) {
        Sequence.Builder builder = Sequence.builder(name);
        store.ifPresent(builder::store);
        if (temporary != null) {
            builder.createAt(1);
        }
        Optional.ofNullable(properties.sequences().get(name)).map(it -> it.createAt()).ifPresent(builder::createAt);
        return builder.open();
    }

    @Override
    public void close() throws IOException {
        FileSystemUtils.deleteRecursively(temporary);
    }

    private Ids ids(String scheme, IdgenProperties.Generator settings) {
        boolean hasMeters = ClassUtils.isPresent("io.micrometer.core.instrument.Meter", context.getClassLoader());
        Ids.Builder builder = Ids.builder(scheme).spread(settings.spread()).measured(hasMeters && properties.metrics());
        store.ifPresent(builder::store);
        Optional.ofNullable(settings.node()).ifPresent(builder::node);
        Optional.ofNullable(properties.maxWait()).ifPresent(builder::maxWait);
        return builder.open();
    }
}
