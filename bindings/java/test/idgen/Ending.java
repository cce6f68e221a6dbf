package idgen;

import java.util.concurrent.locks.LockSupport;

/** Prints an id, and another in a slow shutdown hook. It never closes its handle. */
final class Ending {
    static final long NODE = 700;

    private Ending() {
    }

    public static void main(String[] arguments) throws InterruptedException {
        Ids ids = Ids.builder("snowflake").store(arguments[0]).node(NODE).open();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            LockSupport.parkNanos(100_000_000);
            System.out.println(ids.nextLong());
        }));
        System.out.println(ids.nextLong());
        if (arguments[1].equals("exit")) {
            System.exit(0);
        } else if (arguments[1].equals("sigterm")) {
            Thread.sleep(120_000);
        }
    }
}
