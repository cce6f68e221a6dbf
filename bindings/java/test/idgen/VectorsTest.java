package idgen;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.math.BigInteger;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class VectorsTest {
    @Test
    void referenceRepeatableIdsOfEveryScheme() throws IOException {
        for (JsonNode vector : vectors("repeatable")) {
            String name = vector.get("scheme").asText();
            long seed = vector.get("seed").asLong();
            JsonNode expected = vector.get("ids");
            assertTrue(Scheme.names().contains(name));
            assertEquals(expected.findValuesAsText("text"), Ids.forTest(name, seed).nextStrings(expected.size()));
            Ids ids = Ids.forTest(name, seed);
            assertEquals(vector.get("bits").asInt(), ids.scheme().bits());
            for (JsonNode id : expected) {
                Object made = ids.scheme().bits() == 64 ? ids.nextLong() : ids.nextUuid();
                assertEquals(id(ids.scheme(), id.get("number")), made);
            }
        }
    }

    @Test
    void referenceInspections() throws IOException {
        for (JsonNode vector : vectors("inspect")) {
            Scheme scheme = scheme(vector);
            Inspection found = scheme.inspect(vector.get("text").asText());
            Object id = id(scheme, vector.get("number"));
            assertEquals(found, id instanceof UUID uuid ? scheme.inspect(uuid) : scheme.inspect((long) id));
            JsonNode millis = vector.get("unix_ms");
            assertEquals(millis.isNull() ? Optional.empty() : Optional.of(instant(millis)), found.time());
            assertEquals(Inspection.unsigned(vector.get("node").textValue()), found.node());
            assertEquals(Inspection.unsigned(vector.get("sequence").textValue()), found.sequence());
            List<List<String>> fields = new ArrayList<>();
            found.fields().forEach((name, value) -> fields.add(List.of(name, Long.toUnsignedString(value))));
            assertEquals(vector.get("fields"), new ObjectMapper().valueToTree(fields));
        }
    }

    @Test
    void referenceTextForms() throws IOException {
        for (JsonNode vector : vectors("forms")) {
            Scheme scheme = scheme(vector);
            Form form = Form.valueOf(vector.get("form").asText().toUpperCase(Locale.ROOT));
            String text = vector.get("text").asText();
            Object id = id(scheme, vector.get("number"));
            assertEquals(text, id instanceof UUID uuid ? scheme.format(uuid, form) : scheme.format((long) id, form));
            assertEquals(id, id instanceof UUID ? scheme.parseUuid(text, form) : scheme.parseLong(text, form));
        }
    }

    @Test
    void referenceRangesOfTime() throws IOException {
        for (JsonNode vector : vectors("between")) {
            Scheme scheme = scheme(vector);
            Instant from = instant(vector.get("from_ms"));
            Instant to = instant(vector.get("to_ms"));
            Object expected = vector.get("first").isNull()
                ? Optional.empty()
                : Optional.of(new Range<>(id(scheme, vector.get("first")), id(scheme, vector.get("last"))));
            assertEquals(expected, scheme.bits() == 64 ? scheme.longsBetween(from, to) : scheme.uuidsBetween(from, to));
        }
    }

    @Test
    void referenceUuidsOfNames() throws IOException {
        for (JsonNode vector : vectors("names")) {
            int version = vector.get("version").asInt();
            UUID id = Uuids.ofName(version, vector.get("namespace").asText(), vector.get("name").asText());
            assertEquals(vector.get("text").asText(), id.toString());
        }
    }

    @Test
    void referenceInvalidTexts() throws IOException {
        for (JsonNode vector : vectors("invalid")) {
            Scheme scheme = scheme(vector);
            assertThrows(IllegalArgumentException.class, () -> scheme.inspect(vector.get("text").asText()));
        }
    }

    @Test
    void referenceTimes() throws IOException {
        for (JsonNode vector : vectors("inspect")) {
            Scheme scheme = scheme(vector);
            String text = vector.get("text").asText();
            if (vector.get("unix_ms").isNull()) {
                assertThrows(IllegalArgumentException.class, () -> scheme.timeOf(text));
                continue;
            }

            Instant time = instant(vector.get("unix_ms"));
            Object id = id(scheme, vector.get("number"));
            assertEquals(time, scheme.timeOf(text));
            assertEquals(time, id instanceof UUID uuid ? scheme.timeOf(uuid) : scheme.timeOf((long) id));
            if (scheme.name().startsWith("uuid-")) {
                assertEquals(time, Uuids.timeOf((UUID) id));
            }
        }
    }

    @Test
    void referenceBytes() throws IOException {
        for (JsonNode vector : vectors("bytes")) {
            Scheme scheme = scheme(vector);
            byte[] bytes = HexFormat.of().parseHex(vector.get("hex").asText());
            Object id = id(scheme, vector.get("number"));
            assertArrayEquals(bytes, id instanceof UUID uuid ? scheme.toBytes(uuid) : scheme.toBytes((long) id));
            assertEquals(id, id instanceof UUID ? scheme.uuidFromBytes(bytes) : scheme.longFromBytes(bytes));
        }
    }

    @Test
    void referencePrefixedIds() throws IOException {
        for (JsonNode vector : vectors("prefixed")) {
            Scheme scheme = scheme(vector);
            String prefix = vector.get("prefix").asText();
            Object id = id(scheme, vector.get("number"));
            String text = id instanceof UUID uuid
                ? scheme.formatPrefixed(prefix, uuid) : scheme.formatPrefixed(prefix, (long) id);
            assertEquals(vector.get("text").asText(), text);
            assertEquals(id, parsePrefixed(vector));
        }

        for (JsonNode vector : vectors("invalid_prefixed")) {
            assertThrows(IllegalArgumentException.class, () -> parsePrefixed(vector), vector.toString());
        }
    }

    @Test
    void referenceTypeIds() throws IOException {
        for (JsonNode vector : vectors("typeids")) {
            String prefix = vector.get("prefix").asText();
            String text = vector.get("text").asText();
            UUID id = UUID.fromString(vector.get("uuid").asText());
            assertEquals(text, Uuids.typeId(prefix, id));
            assertEquals(id, Uuids.parseTypeId(text, prefix));
            assertEquals(new TypeId(prefix, id), Uuids.parseTypeId(text));
            assertThrows(IllegalArgumentException.class, () -> Uuids.parseTypeId(text, "other"));
        }
    }

    @Test
    void referenceInvalidPublicIds() throws IOException {
        for (JsonNode vector : vectors("invalid_public")) {
            PublicIds ids =
                PublicIds.of(vector.get("prefix").asText(), vector.get("scheme").asText(), vector.get("keys").asText());
            Function<String, ?> decode = ids.scheme().bits() == 64 ? ids::decodeLong : ids::decodeUuid;
            String text = vector.get("text").asText();
            assertEquals(
                assertThrows(IllegalArgumentException.class, () -> decode.apply(text)).getMessage(),
                assertThrows(IllegalArgumentException.class, () -> decode.apply("\ud83c")).getMessage());
        }
    }

    /** Other tests may have linked {@link Direct} already, so only a new process is sure to begin with JNI. */
    @Test
    void referenceConversionsAgreeThroughJniAndDirect() throws Exception {
        assertEquals(0, RedisTest.java(List.of("-Xcheck:jni", "-XX:TieredStopAtLevel=1"), VectorsTest.class).waitFor());
    }

    public static void main(String[] arguments) throws Exception {
        checkConversions();
        Direct.link();
        checkConversions();
    }

    private static void checkConversions() throws Exception {
        var vectors = new VectorsTest();
        vectors.referenceInspections();
        vectors.referenceTextForms();
        vectors.referenceRangesOfTime();
        vectors.referenceUuidsOfNames();
        vectors.referenceInvalidTexts();
        vectors.referenceTimes();
        vectors.referenceBytes();
        vectors.referencePrefixedIds();
        vectors.referenceTypeIds();
        vectors.referenceInvalidPublicIds();
        new PublicIdsTest().javasOwnCipherDecodesTheReferenceTexts();

        var conversions = new ConversionsTest();
        conversions.anIdForAGivenTimeHasThatTime();
        conversions.wrongValuesAreRefused();
    }

    private static Object parsePrefixed(JsonNode vector) {
        Scheme scheme = scheme(vector);
        String text = vector.get("text").asText();
        String prefix = vector.get("prefix").asText();
        return scheme.bits() == 64 ? scheme.parsePrefixedLong(text, prefix) : scheme.parsePrefixedUuid(text, prefix);
    }

    private static JsonNode vectors(String section) throws IOException {
        JsonNode vectors = new ObjectMapper().readTree(new File(System.getenv("IDGEN_TEST_VECTORS"))).get(section);
        assertFalse(vectors.isEmpty());
        return vectors;
    }

    private static Scheme scheme(JsonNode vector) {
        return Scheme.of(vector.get("scheme").asText());
    }

    private static Instant instant(JsonNode millis) {
        return Instant.ofEpochMilli(millis.asLong());
    }

    private static Object id(Scheme scheme, JsonNode digits) {
        var number = new BigInteger(digits.asText());
        long low = number.longValue();
        return scheme.bits() == 64 ? low : new UUID(number.shiftRight(64).longValue(), low);
    }
}
