package idgen;

import java.util.Collections;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;

/** Makes ids on a million virtual threads. Many live at once. */
final class Crowd {
    private Crowd() {
    }

    public static void main(String[] arguments) throws Exception {
        var threads = Executors.newVirtualThreadPerTaskExecutor();
        int together = 10_000;
        for (int round = 0; round < 100; round++) {
            Set<UUID> made = ConcurrentHashMap.newKeySet();
            var done = new CountDownLatch(together);
            threads.invokeAll(Collections.nCopies(together, () -> {
                try {
                    return made.add(Uuids.v7());
                } finally {
                    done.countDown();
                    done.await();
                }
            }));
            if (made.size() != together) {
                System.exit(1);
            }
        }
        System.exit(0);
    }
}
