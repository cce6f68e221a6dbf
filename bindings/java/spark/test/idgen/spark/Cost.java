package idgen.spark;

import static org.apache.spark.sql.functions.expr;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;

/**
 * Prints the nanoseconds for a row on a local Spark: medians of rounds in which all cases take turns. Its argument
 * is an empty folder.
 */
public final class Cost {
    private static final long ROWS = 4_000_000;
    private static final int WARM_ROUNDS = 2;
    private static final int ROUNDS = 5;
    private static final OperatingSystemMXBean PROCESS =
        ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);

    private Cost() {
    }

    public static void main(String[] arguments) throws IOException {
        try (SparkSession spark = SparkSession.builder().getOrCreate()) {
            checkWithoutDirectory(spark);
            spark.sparkContext().setCheckpointDir(arguments[0]);
            Dataset<Row> frame = spark.range(0, ROWS, 1, 1).toDF("row");
            var function = SparkIds.function(SparkIds.builder(spark, "snowflake").shared());
            Map<String, Runnable> cases = new LinkedHashMap<>();
            cases.put("no id", () -> drain(frame));
            cases.put("Spark's uuid()", () -> drain(frame.withColumn("id", expr("uuid()"))));
            cases.put("idgen's function", () -> drain(frame.withColumn("id", function.apply())));
            cases.put("withIds, with its checkpoint", () -> SparkIds.withIds(frame, "id"));
            measure(cases);
        }
    }

    private static void checkWithoutDirectory(SparkSession spark) {
        Dataset<Row> frame = SparkIds.withIds(spark.range(20_000), "key").select("key");
        List<Row> rows = frame.collectAsList();
        if (!rows.equals(frame.collectAsList()) || rows.stream().distinct().count() != 20_000) {
            throw new AssertionError("the ids on a local Spark change or repeat");
        }
    }

    private static void drain(Dataset<Row> frame) {
        frame.write().format("noop").mode("append").save();
    }

    private static void measure(Map<String, Runnable> cases) {
        Map<String, List<long[]>> times = new LinkedHashMap<>();
        for (int round = 0; round < WARM_ROUNDS + ROUNDS; round++) {
            cases.forEach((name, job) -> {
                long processor = PROCESS.getProcessCpuTime();
                long wall = System.nanoTime();
                job.run();
                long[] time = {PROCESS.getProcessCpuTime() - processor, System.nanoTime() - wall};
                times.computeIfAbsent(name, first -> new ArrayList<>()).add(time);
            });
        }
        times.forEach((name, all) -> System.out.printf(
            "%s: %.0f ns of processor time, %.0f ns of wall time%n", name, median(all, 0), median(all, 1)));
    }

    private static double median(List<long[]> times, int kind) {
        long[] sorted = times.stream().skip(WARM_ROUNDS).mapToLong(time -> time[kind]).sorted().toArray();
        return (double) sorted[ROUNDS / 2] / ROWS;
    }
}
