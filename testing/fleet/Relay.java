import idgen.Ids;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** A relay of the ring: see ring.py. */
final class Relay {
    private Relay() {
    }

    public static void main(String[] arguments) {
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines()
            .map(line -> line.split(" "))
            .forEach(words -> System.out.println(answer(words[0], words[1], words[2])));
    }

    private static String answer(String verb, String scheme, String value) {
        Ids ids = "uuid-v4".equals(scheme)
            ? Ids.shared(scheme) : Ids.builder(scheme).maxWait(Duration.ofMinutes(1)).shared();
        if ("reply".equals(verb)) {
            ids.observe(value);
        }
        return "shard".equals(verb) ? ids.nextStringFor(ids.scheme().shardOfKey(value)) : ids.nextString();
    }
}
