package idgen.spark;

import idgen.Ids;
import java.time.Duration;
import java.util.Objects;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkContext;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.api.java.UDF0;
import org.apache.spark.sql.expressions.UserDefinedFunction;
import org.apache.spark.sql.functions;
import org.apache.spark.sql.types.DataTypes;

/**
 * Adds a stable id to each row of a Dataset.
 *
 * <pre>{@code
 * spark.sparkContext().setCheckpointDir("hdfs:///checkpoints");
 * Dataset<Row> orders = SparkIds.withIds(frame, "id");
 * }</pre>
 *
 * <p>Spark recomputes a Dataset for each action and each lost partition, so a plain UDF would give a row a
 * different id each time.
 */
public final class SparkIds {
    private static final int MAX_BLOCK_BITS = 3;
    /** The blocks of a job take at most this many node ids, so that the fleet's services still find some. */
    private static final int MAX_NODES = 128;

    private SparkIds() {
    }

    /** Adds a column of snowflakes, using the store in {@code IDGEN_STORE}. See the other overload for details. */
    public static Dataset<Row> withIds(Dataset<?> frame, String column) {
        check(frame, column);
        return withIds(frame, column, builder(frame.sparkSession(), "snowflake").shared());
    }

    /**
     * Adds a column of ids, which the executors generate with copies of this handle. The call computes the Dataset,
     * and returns a checkpoint of it. 64-bit ids become longs, and 128-bit ids become strings. Like
     * {@code withColumn}, it replaces any column with this name.
     *
     * @throws IllegalArgumentException if the Dataset is streaming, or if it runs on a cluster but the store is
     *     local to this machine
     * @throws IllegalStateException if it runs on a cluster without a checkpoint directory
     */
    public static Dataset<Row> withIds(Dataset<?> frame, String column, Ids ids) {
        check(frame, column);
        SparkContext context = frame.sparkSession().sparkContext();
        if (!context.isLocal() && ids.isLocal()) {
            throw new IllegalArgumentException("the store is a folder or a file on this machine, so the executors "
                + "of a cluster would repeat ids; set IDGEN_STORE to a server that all of them can reach");
        }
        Dataset<Row> keyed = frame.withColumn(column, function(ids).apply());
        // Without executors that can be lost, Spark's own storage is enough.
        return context.getCheckpointDir().isDefined() ? keyed.checkpoint(true) : keyed.localCheckpoint(true);
    }

    /**
     * Returns a builder with suitable settings for this session's executors. The handle uses no reserve, and waits
     * up to a minute for an id. It asks for eight node ids so that the layout does not limit an executor's rate, or
     * for fewer on a large cluster.
     */
    public static Ids.Builder builder(SparkSession spark, String scheme) {
        long executors = mostExecutors(spark.sparkContext());
        int bits = MAX_BLOCK_BITS;
        while (bits > 0 && executors << bits > MAX_NODES) {
            bits--;
        }
        return Ids.builder(scheme).reserve(false).maxWait(Duration.ofMinutes(1)).blockBits(bits);
    }

    static UserDefinedFunction function(Ids ids) {
        UserDefinedFunction function = ids.scheme().bits() == Long.SIZE
            ? functions.udf(new Longs(ids), DataTypes.LongType)
            : functions.udf((UDF0<String>) ids::nextString, DataTypes.StringType);
        return function.asNondeterministic().asNonNullable().withName("idgen");
    }

    private static int mostExecutors(SparkContext context) {
        SparkConf settings = context.getConf();
        if (settings.getBoolean("spark.dynamicAllocation.enabled", false)) {
            return settings.getInt("spark.dynamicAllocation.maxExecutors", Integer.MAX_VALUE);
        }
        // The tracker also lists the driver.
        int running = context.statusTracker().getExecutorInfos().length - 1;
        return Math.max(running, settings.getInt("spark.executor.instances", 1));
    }

    private static void check(Dataset<?> frame, String column) {
        Objects.requireNonNull(column, "column");
        if (frame.isStreaming()) {
            throw new IllegalArgumentException(
                "cannot add stable ids to a streaming Dataset; add them to each batch in foreachBatch");
        }
        SparkContext context = frame.sparkSession().sparkContext();
        if (!context.isLocal() && context.getCheckpointDir().isEmpty()) {
            throw new IllegalStateException("without a checkpoint, rows would get new ids after an executor is lost; "
                + "call sparkContext().setCheckpointDir with a directory that all executors can reach");
        }
    }

    /** Takes ids in small batches. Each task deserialises its own instance, so no lock is needed. */
    private static final class Longs implements UDF0<Long> {
        private static final long serialVersionUID = 1;
        private static final int BATCH = 128;

        private final Ids ids;
        /** Two tasks must never inherit the same ids. */
        private transient long[] batch;
        private transient int left;

        Longs(Ids ids) {
            this.ids = ids;
        }

        @Override
        public Long call() {
            if (left == 0) {
                batch = batch == null ? new long[BATCH] : batch;
                ids.fill(batch);
                left = BATCH;
            }
            return batch[BATCH - left--];
        }
    }
}
