package idgen;

import java.util.Collections;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Makes ids on a million virtual threads, or before Java 21 on 3,000 others. Many live at once. */
final class Crowd {
    private Crowd() {
    }

    public static void main(String[] arguments) throws Exception {
        boolean isVirtual = Runtime.version().feature() >= 21;
        String kind = isVirtual ? "newVirtualThreadPerTaskExecutor" : "newCachedThreadPool";
        var threads = (ExecutorService) Executors.class.getMethod(kind).invoke(null);
        int together = isVirtual ? 10_000 : 3_000;
        for (int round = 0; round < (isVirtual ? 100 : 1); round++) {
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
