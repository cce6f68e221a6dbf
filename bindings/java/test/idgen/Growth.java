package idgen;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Prints what a million calls, and a thousand handles, add to the process after a first round: KiB of
 * memory, threads and descriptors.
 */
final class Growth {
    /** Opening mostly waits, so five steps run at once. */
    private static final ExecutorService THREADS = Executors.newFixedThreadPool(5, task -> {
        var thread = new Thread(task);
        thread.setDaemon(true);
        return thread;
    });

    private Growth() {
    }

    public static void main(String[] arguments) throws Exception {
        Ids.Builder snowflakes = Ids.builder("snowflake").store(arguments[0]);
        Ids ids = snowflakes.open();
        report("calls", 10_000, () -> {
            for (int call = 0; call < 50; call++) {
                ids.nextString();
                Uuids.v7();
            }
            ids.scheme().inspect(ids.nextLongs(10)[0]);
        });
        report("handles", 1_000, () -> {
            try (Ids other = snowflakes.open()) {
                other.nextLong();
            }
        });
        report("sequences", 1_000, () -> {
            try (Sequence sequence = Sequence.builder("flat").store(arguments[1]).createAt(1).open()) {
                sequence.nextLong();
            }
        });
    }

    private static void report(String name, int times, Runnable step) throws Exception {
        long[] before = usageAfter(times / 4, step);
        long[] after = usageAfter(times, step);
        System.out.printf("%s %d %d %d%n", name, after[0] - before[0], after[1] - before[1], after[2] - before[2]);
    }

    private static long[] usageAfter(int times, Runnable step) throws Exception {
        for (Future<Object> done : THREADS.invokeAll(Collections.nCopies(times, Executors.callable(step)))) {
            done.get();
        }
        Thread.sleep(200);
        return usage();
    }

    static long[] usage() throws Exception {
        String memory = Files.readString(Path.of("/proc/self/status")).replaceAll("(?s).*RssAnon:\\s*(\\d+).*", "$1");
        return new long[] {Long.parseLong(memory), count("task"), count("fd")};
    }

    private static int count(String folder) {
        return new File("/proc/self", folder).list().length;
    }
}
