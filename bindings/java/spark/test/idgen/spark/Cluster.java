package idgen.spark;

import static org.apache.spark.sql.functions.col;
import static org.apache.spark.sql.functions.countDistinct;
import static org.apache.spark.sql.functions.udf;

import idgen.Ids;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.spark.SparkEnv;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.api.java.UDF1;
import org.apache.spark.sql.types.DataTypes;

/** Tests the function on two executor processes. Its argument is an empty folder, and IDGEN_STORE is a server. */
public final class Cluster {
    private static final long ROWS = 1_000_000;

    private Cluster() {
    }

    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        try (SparkSession spark = SparkSession.builder().getOrCreate()) {
            refuses("setCheckpointDir", () -> SparkIds.withIds(spark.range(1).toDF("row"), "id"));
            spark.sparkContext().setCheckpointDir(folder.resolve("checkpoints").toString());
            refuses("foreachBatch", () -> SparkIds.withIds(spark.readStream().format("rate").load(), "id"));
            try (Ids local = Ids.builder("snowflake").store(folder.resolve("state").toString()).open()) {
                refuses("folder or a file", () -> SparkIds.withIds(spark.range(1), "key", local));
            }
            rowsKeepTheirIds(spark, folder);
            Dataset<Row> wide = SparkIds.withIds(spark.range(100), "key", Ids.shared("ulid"));
            List<Row> rows = wide.collectAsList();
            check(rows.equals(wide.collectAsList()) && rows.get(0).getString(1).length() == 26, "ULIDs are texts");
        }
    }

    private static void rowsKeepTheirIds(SparkSession spark, Path folder) throws Exception {
        // One executor dies amid a task that makes ids, and another between the two tables.
        Path first = folder.resolve("first-kill");
        Path second = folder.resolve("second-kill");
        Dataset<Row> frame = SparkIds.withIds(dying(spark.range(0, ROWS, 1, 8).toDF("row"), first), "id");
        check(Files.exists(first), "an executor was killed while it made ids");
        String orders = folder.resolve("orders").toString();
        String lines = folder.resolve("lines").toString();
        frame.write().parquet(orders);
        dying(frame, second).write().parquet(lines);
        check(Files.exists(second), "an executor was killed between the tables");

        Row counts = spark.read().parquet(orders).join(spark.read().parquet(lines), new String[] {"id", "row"})
            .agg(countDistinct("id"), countDistinct(col("id").bitwiseAND(1016 << 12))).first();
        check(counts.getLong(0) == ROWS, counts.getLong(0) + " rows have distinct ids, and join");
        long blocks = counts.getLong(1);
        check(blocks >= 2 && blocks <= 3, "8 tasks used " + blocks + " leases");
    }

    /** The executor that first sees the middle of the sixth partition halts at once, without any cleanup. */
    private static Dataset<Row> dying(Dataset<Row> frame, Path mark) {
        String path = mark.toString();
        UDF1<Long, Boolean> survives = row -> {
            if (row == ROWS * 11 / 16 && Path.of(path).toFile().createNewFile()) {
                check(!SparkEnv.get().executorId().equals("driver"), "the rows are on an executor");
                Runtime.getRuntime().halt(137);
            }
            return true;
        };
        return frame.filter(udf(survives, DataTypes.BooleanType).asNondeterministic().apply(col("row")));
    }

    private static void refuses(String reason, Runnable call) {
        try {
            call.run();
        } catch (IllegalArgumentException | IllegalStateException refusal) {
            check(refusal.getMessage().contains(reason), refusal.getMessage());
            return;
        }
        throw new AssertionError("no refusal with: " + reason);
    }

    private static void check(boolean holds, String fact) {
        if (!holds) {
            throw new AssertionError("wrong: " + fact);
        }
        System.out.println(fact);
    }
}
