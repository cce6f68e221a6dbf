package idgen;

import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Loads the jar fifty times, as a container does, and never closes its handles. Prints what remains of
 * the last forty: class loaders, KiB of memory, threads and descriptors.
 */
public final class Reloads implements Function<String, String> {
    private static Ids kept;

    @Override
    public String apply(String store) {
        kept = Ids.builder("snowflake").store(store).open();
        return kept.nextString() + Uuids.v7();
    }

    public static void main(String[] arguments) throws Exception {
        List<WeakReference<ClassLoader>> loaders = new ArrayList<>();
        List<long[]> usage = new ArrayList<>();
        while (loaders.size() < 50) {
            loaders.add(load(arguments[0]));
            if (loaders.size() % 10 == 0) {
                for (int round = 0; round < 5; round++) {
                    System.gc();
                    Thread.sleep(600);
                }
                usage.add(Growth.usage());
            }
        }
        System.out.print(loaders.stream().filter(loader -> loader.get() != null).count());
        for (int at = 0; at < 3; at++) {
            System.out.print(" " + (usage.get(4)[at] - usage.get(0)[at]));
        }
    }

    private static WeakReference<ClassLoader> load(String store) throws Exception {
        URL[] path = Stream.of(Ids.class, Reloads.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation()).toArray(URL[]::new);
        try (var loader = new URLClassLoader(path, null)) {
            @SuppressWarnings("unchecked")
            var program = (Function<String, String>) loader.loadClass("idgen.Reloads").getConstructor().newInstance();
            program.apply(store);
            return new WeakReference<>(loader);
        }
    }
}
