import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;
import java.util.stream.LongStream;

/**
 * Calls the routes of Leaf and tinyid as Java programs do. Usage: LeafAndTinyid HOST:PORT TOKEN
 *
 * <p>The expected answers follow LeafController.java in github.com/Meituan-Dianping/Leaf, and
 * IdContronller.java and SegmentId.java in github.com/didi/tinyid. Like tinyid's client, this
 * program posts through HttpURLConnection and parses numbers without trimming them.
 */
public class LeafAndTinyid {
    private static String server;

    public static void main(String[] arguments) throws IOException {
        server = "http://" + arguments[0];
        String token = arguments[1];
        if (token.isEmpty()) {
            leaf(); // Leaf has no tokens
            token = "left-over-from-tinyid";
        } else {
            wrongToken();
        }
        numbers("token=" + token + "&bizType=" + UUID.randomUUID());
        segments("token=" + token + "&bizType=" + UUID.randomUUID());
        System.out.println("Leaf and tinyid: ok");
    }

    private static void leaf() throws IOException {
        expect(request("/api/segment/get/leaf-segment-test", null), "1");
        expect(request("/api/segment/get/leaf-segment-test", ""), "2");
        long first = Long.parseLong(request("/api/snowflake/get/test", null));
        long second = Long.parseLong(request("/api/snowflake/get/another-key", null));
        expect(first < second, true);
        // New ids must sort after those that Leaf has issued, so they need Leaf's epoch.
        long millis = (first >> 22) + 1288834974657L;
        expect((System.currentTimeMillis() - millis) / 3_600_000, 0L);
    }

    private static void numbers(String query) throws IOException {
        expect(tinyid("nextIdSimple", query), "1");
        expect(tinyid("nextIdSimple", query + "&batchSize=3"), "2,3,4");
        expectFields(tinyid("nextId", query), "'data':[5]", "'code':200", "'message':''");
        expectFields(request("/tinyid/id/nextId", query + "&batchSize=2"), "'data':[6,7]");
        expect(request("/tinyid/id/nextIdSimple?" + query, null), "8");
        // tinyid shortens a batch that is too large.
        expect(tinyid("nextIdSimple", query + "&batchSize=999999").split(",").length, 100_000);
    }

    /** The numbers of each segment must fit exactly between the single numbers around it. */
    private static void segments(String query) throws IOException {
        long last = 0;
        for (int round = 0; round < 3; round++) {
            String[] texts = tinyid("nextSegmentIdSimple", query).split(",");
            long[] fields = Arrays.stream(texts).mapToLong(Long::parseLong).toArray();
            long current = fields[0], loading = fields[1], max = fields[2];
            long delta = fields[3], remainder = fields[4];
            expect(current < loading && loading < max, true);
            LongStream range = LongStream.rangeClosed(current + 1, max);
            for (long number : range.filter(n -> n % delta == remainder).toArray()) {
                expect(number, ++last);
            }
            expect(Long.parseLong(tinyid("nextIdSimple", query)), ++last);
        }
        String segment = tinyid("nextSegmentId", query);
        expectFields(segment, "'code':200", "'currentId':" + last, "'loadingId':", "'maxId':");
        expectFields(segment, "'delta':1", "'remainder':0");
    }

    /** tinyid reports errors with status 200. */
    private static void wrongToken() throws IOException {
        String query = "token=wrong&bizType=test";
        for (String route : new String[] {"nextId", "nextSegmentId"}) {
            expectFields(tinyid(route, query), "'data':null", "'code':5", "'token is error'");
            expect(tinyid(route + "Simple", query), "");
        }
    }

    private static String tinyid(String route, String query) throws IOException {
        return request("/tinyid/id/" + route + "?" + query, "");
    }

    /** Posts a form, or sends a GET if the form is null. */
    private static String request(String path, String form) throws IOException {
        var url = URI.create(server + path).toURL();
        var connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
        if (form != null) {
            connection.setDoOutput(true);
            connection.getOutputStream().write(form.getBytes(StandardCharsets.UTF_8));
        }
        try (InputStream body = connection.getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** Looks for pieces of JSON, which are written with single quotes here. */
    private static void expectFields(String json, String... fields) {
        for (String field : fields) {
            if (!json.contains(field.replace('\'', '"'))) {
                throw new AssertionError(json + " lacks " + field);
            }
        }
    }

    private static void expect(Object found, Object expected) {
        if (!found.equals(expected)) {
            throw new AssertionError("'" + found + "' is not '" + expected + "'");
        }
    }
}
