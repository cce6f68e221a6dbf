package idgen;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The list of the calls that every package has. */
class CallsTest {
    @Test
    void eachCallIsAPublicMethodOrHasAReason() throws Exception {
        Path list = Path.of(System.getenv("IDGEN_TEST_VECTORS")).resolveSibling("calls.json");
        JsonNode calls = new ObjectMapper().readTree(list.toFile()).get("calls");
        assertFalse(calls.isEmpty());

        for (JsonNode call : calls) {
            JsonNode names = call.path("java");
            if (!names.isArray() || names.isEmpty()) {
                assertFalse(names.path("missing").asText().isBlank(), call.get("does").asText());
                continue;
            }
            for (JsonNode name : names) {
                assertTrue(isPublicMethod(name.asText()), name.asText());
            }
        }
    }

    private static boolean isPublicMethod(String name) throws ClassNotFoundException {
        String[] parts = name.split("\\.");
        Class<?> owner = Class.forName("idgen." + parts[0]);
        return Modifier.isPublic(owner.getModifiers())
            && Stream.of(owner.getMethods()).anyMatch(method -> method.getName().equals(parts[1]));
    }
}
