package bench;

import com.fasterxml.uuid.Generators;
import com.fasterxml.uuid.impl.UUIDUtil;
import com.github.f4b6a3.ulid.Ulid;
import com.github.f4b6a3.uuid.UuidCreator;
import com.github.f4b6a3.uuid.enums.UuidNamespace;
import com.github.f4b6a3.uuid.util.UuidUtil;
import idgen.Ids;
import idgen.PublicIds;
import idgen.Scheme;
import idgen.Sequence;
import idgen.Uuids;
import io.hypersistence.tsid.TSID;
import java.time.Instant;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import me.ahoo.cosid.CosId;
import me.ahoo.cosid.snowflake.MillisecondSnowflakeId;
import me.ahoo.cosid.snowflake.SnowflakeIdStateParser;

/**
 * Measures every call in bindings/calls.json, beside the libraries that have it too. The argument is a regular
 * expression that selects calls. {@link Table} describes the method.
 */
public final class Calls {
    private static final String KEYS = "000102030405060708090a0b0c0d0e0f";
    private static final String JUG = "java-uuid-generator";
    private static final String UUID_CREATOR = "uuid-creator";
    private static final String ULID_CREATOR = "ulid-creator";

    private final Table table;
    private final Scheme twitter = Scheme.of("twitter");
    private final Scheme v7 = Scheme.of("uuid-v7");
    private final Scheme ulids = Scheme.of("ulid");

    private final Instant[] times =
        samples(Instant[]::new, i -> Instant.ofEpochMilli(1_700_000_000_000L + i * 987_654_321L));
    private final long[] tweets =
        IntStream.range(0, Loop.SAMPLES).mapToLong(i -> 1_541_815_603_606_036_480L + i * 987_654_321_987L).toArray();
    private final UUID[] uuids = samples(UUID[]::new, i -> Uuids.v7At(times[i]));
    private final String[] tweetTexts = samples(String[]::new, i -> Long.toString(tweets[i]));
    private final String[] uuidTexts = samples(String[]::new, i -> uuids[i].toString());
    private final String[] ulidTexts = samples(String[]::new, i -> ulids.format(uuids[i]));

    private Calls(String pattern) {
        table = new Table(pattern);
    }

    public static void main(String[] arguments) {
        String pattern = arguments.length > 0 ? arguments[0] : "";
        var calls = new Calls(pattern);

        try (Ids ids = Ids.open("bindings/roomy.toml");
            Sequence numbers = Sequence.builder("calls").createAt(1).open()) {
            calls.addHandles(ids);
            calls.addUuids();
            calls.addTexts();
            calls.addFields();
            calls.addPrefixed();
            calls.addSequences(numbers);
            Table.printHeader();
            calls.table.print();
        }

        // This call ends every lease, so it cannot take turns with the others.
        var last = new Table(pattern);
        last.add("after_restore", "", i -> run(Ids::afterRestore));
        last.print();
        System.out.printf("%nAn empty call takes %.1f ns.%n", calls.table.emptyCallNanos());
    }

    private void addHandles(Ids ids) {
        Ids sharded = Ids.forTest("sharded", 0);
        Ids clock = Ids.forTest("lamport", 0);
        String seen = clock.nextString();
        var cosId = new MillisecondSnowflakeId(CosId.COSID_EPOCH, 41, 4, 18, 1);

        table.add("open", "uuid-v7", i -> Ids.open("uuid-v7"));
        table.add("close", "with open", i -> run(Ids.open("uuid-v7")::close));
        table.add("shared", "", i -> Ids.shared("uuid-v7"));
        table.add("for_test", "", i -> Ids.forTest("snowflake", 0));
        table.addLong("generate", "snowflake", i -> ids.nextLong()).peerLong("CosId", i -> cosId.generate());
        table.add("generate_batch", "1,000 ids", i -> ids.nextLongs(1_000));
        table.addLong("generate_for", "", i -> sharded.nextLongFor(3));
        table.add("with_field", "", i -> sharded.withField("shard", 3));
        table.addLong("shard_of_key", "", i -> sharded.scheme().shardOfKey(uuidTexts[i]));
        table.add("observe", "", i -> run(() -> clock.observe(seen)));
        table.add("health", "", i -> ids.health());
        table.add("can_generate", "", i -> ids.canGenerate());
        table.add("clock_gap", "", i -> ids.clockGap());
        table.add("metrics", "", i -> Ids.allMetrics());
        table.add("prometheus_metrics", "", i -> Ids.prometheusMetrics());
    }

    private void addUuids() {
        var ordered = Generators.timeBasedEpochGenerator();
        var unordered = Generators.timeBasedEpochRandomGenerator();
        var named = Generators.nameBasedGenerator(UuidNamespace.NAMESPACE_DNS.getValue());

        table.add("uuid4", "", i -> Uuids.v4()).peer("UUID", i -> UUID.randomUUID());
        table.add("uuid7", "", i -> Uuids.v7()).peer(JUG, i -> ordered.generate());
        table.add("uuid_of_name", "", i -> Uuids.ofName(5, "dns", ulidTexts[i]))
            .peer(JUG, i -> named.generate(ulidTexts[i]))
            .peer(UUID_CREATOR, i -> UuidCreator.getNameBasedSha1(UuidNamespace.NAMESPACE_DNS, ulidTexts[i]));
        table.add("at", "UUIDv7", i -> Uuids.v7At(times[i]))
            .peer(JUG, i -> unordered.construct(times[i].toEpochMilli()))
            .peer(UUID_CREATOR, i -> UuidCreator.getTimeOrderedEpoch(times[i]));
    }

    private void addTexts() {
        String[] badUuids = samples(String[]::new, i -> uuidTexts[i].substring(0, 35) + "!");
        String[] badTweets = samples(String[]::new, i -> tweetTexts[i].substring(0, 18) + "!");
        byte[][] bytes = samples(byte[][]::new, i -> v7.toBytes(uuids[i]));

        table.add("scheme", "", i -> Scheme.of("twitter"));
        table.add("scheme_names", "", i -> Scheme.names());
        table.add("parse", "UUID", i -> v7.parseUuid(uuidTexts[i]))
            .peer("UUID", i -> UUID.fromString(uuidTexts[i]))
            .peer(JUG, i -> UUIDUtil.uuid(uuidTexts[i]))
            .peer(UUID_CREATOR, i -> UuidCreator.fromString(uuidTexts[i]));
        table.add("parse", "bad UUID", caught(i -> v7.parseUuid(badUuids[i])))
            .peer("UUID", caught(i -> UUID.fromString(badUuids[i])));
        table.add("parse", "ULID", i -> ulids.parseUuid(ulidTexts[i]))
            .peer(ULID_CREATOR, i -> Ulid.from(ulidTexts[i]).toUuid());
        table.addLong("parse", "snowflake", i -> twitter.parseLong(tweetTexts[i]))
            .peerLong("Long", i -> Long.parseLong(tweetTexts[i]));
        table.add("parse", "bad snowflake", caught(i -> twitter.parseLong(badTweets[i])))
            .peer("Long", caught(i -> Long.parseLong(badTweets[i])));
        table.add("format", "UUID", i -> v7.format(uuids[i]))
            .peer("UUID", i -> uuids[i].toString())
            .peer(UUID_CREATOR, i -> UuidCreator.toString(uuids[i]));
        table.add("format", "ULID", i -> ulids.format(uuids[i]))
            .peer(ULID_CREATOR, i -> Ulid.from(uuids[i]).toString());
        table.add("format", "snowflake", i -> twitter.format(tweets[i])).peer("Long", i -> Long.toString(tweets[i]));
        table.add("to_bytes", "UUID", i -> v7.toBytes(uuids[i]))
            .peer(JUG, i -> UUIDUtil.asByteArray(uuids[i]))
            .peer(UUID_CREATOR, i -> UuidCreator.toBytes(uuids[i]));
        table.add("from_bytes", "UUID", i -> v7.uuidFromBytes(bytes[i]))
            .peer(JUG, i -> UUIDUtil.uuid(bytes[i]))
            .peer(UUID_CREATOR, i -> UuidCreator.fromBytes(bytes[i]));
    }

    private void addFields() {
        var cosId = SnowflakeIdStateParser.of(new MillisecondSnowflakeId(1));

        table.add("inspect", "snowflake", i -> twitter.inspect(tweets[i])).peer("CosId", i -> cosId.parse(tweets[i]));
        table.add("time_of", "UUIDv7", i -> Uuids.timeOf(uuids[i]))
            .peer(JUG, i -> Instant.ofEpochMilli(UUIDUtil.extractTimestamp(uuids[i])))
            .peer(UUID_CREATOR, i -> UuidUtil.getInstant(uuids[i]));
        table.add("time_of", "ULID", i -> ulids.timeOf(ulidTexts[i]))
            .peer(ULID_CREATOR, i -> Ulid.getInstant(ulidTexts[i]));
        table.add("time_of", "snowflake", i -> twitter.timeOf(tweets[i]))
            .peer("tsid", i -> TSID.from(tweets[i]).getInstant());
        table.add("between", "UUIDv7", i -> v7.uuidsBetween(Instant.EPOCH, times[i]))
            .peer(UUID_CREATOR, i -> new UUID[] {
                UuidCreator.getTimeOrderedEpochMin(Instant.EPOCH), UuidCreator.getTimeOrderedEpochMax(times[i])});
    }

    private void addPrefixed() {
        PublicIds publicIds = PublicIds.of("order", "number", KEYS);
        String[] prefixed = samples(String[]::new, i -> twitter.formatPrefixed("order", tweets[i]));
        String[] typeIds = samples(String[]::new, i -> Uuids.typeId("user", uuids[i]));
        String[] shown = samples(String[]::new, i -> publicIds.encode(tweets[i]));

        table.add("format_prefixed", "", i -> twitter.formatPrefixed("order", tweets[i]));
        table.addLong("parse_prefixed", "", i -> twitter.parsePrefixedLong(prefixed[i], "order"));
        table.add("parse_prefixed", "bad", caught(i -> twitter.parsePrefixedLong(prefixed[i], "user")));
        table.add("typeid", "", i -> Uuids.typeId("user", uuids[i]));
        table.add("parse_typeid", "", i -> Uuids.parseTypeId(typeIds[i]));
        table.add("public_open", "", i -> PublicIds.of("order", "number", KEYS));
        table.add("public_encode", "", i -> publicIds.encode(tweets[i]));
        table.addLong("public_decode", "", i -> publicIds.decodeLong(shown[i]));
        table.add("public_decode", "bad", caught(i -> publicIds.decodeLong(prefixed[i])));
    }

    private void addSequences(Sequence numbers) {
        table.add("sequence_open", "a folder", i -> Sequence.open("calls"));
        table.add("sequence_close", "with open", i -> run(Sequence.open("calls")::close));
        table.addLong("sequence_next", "", i -> numbers.nextLong());
        table.add("sequence_take", "1,000 numbers", i -> numbers.nextLongs(1_000));
        table.add("sequence_take_text", "", i -> numbers.nextString());
    }

    private static <T> T[] samples(IntFunction<T[]> array, IntFunction<T> sample) {
        return IntStream.range(0, Loop.SAMPLES).mapToObj(sample).toArray(array);
    }

    private static IntFunction<Object> caught(IntFunction<Object> call) {
        return sample -> {
            try {
                throw new AssertionError("a bad input was read as " + call.apply(sample));
            } catch (IllegalArgumentException refusal) {
                return refusal;
            }
        };
    }

    private static Object run(Runnable call) {
        call.run();
        return null;
    }
}
