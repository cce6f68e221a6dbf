package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code idgen serve} as the store. */
@Timeout(500)
class LenderTest {
    private static final String STORE = "sqlite:ids.db?mode=rwc&window=2s";

    @TempDir
    private Path folder;

    @Test
    void aHandleBorrowsAndSaysWhenItsTokenIsWrong() throws Exception {
        Files.writeString(folder.resolve("key"), "k".repeat(32));
        Path accepted = Files.writeString(folder.resolve("accepted"), "the-first-token");
        Path sent = Files.copy(accepted, folder.resolve("sent"));
        assertEquals(0, idgen("store setup " + STORE + " --no-reserve").waitFor());
        Process lender = idgen("serve --listen 0 --lend-key-file key --token-file accepted --store " + STORE);
        try {
            String address = lender.inputReader().readLine().replace("listening on ", "");
            var options = Ids.builder("snowflake").store(address + "?password-file=" + sent);
            try (Ids ids = options.maxWait(Duration.ofSeconds(2)).open()) {
                assertTrue(ids.nextLong() < ids.nextLong());

                Files.writeString(accepted, "the-second-token");
                assertEquals(0, new ProcessBuilder("sh", "-c", "kill -HUP " + lender.pid()).start().waitFor());
                while (ids.canGenerate() || !ids.health().message().contains("an operator must act")) {
                    Thread.sleep(10);
                }
                IdgenException refusal = assertThrows(IdgenException.class, ids::nextLong);
                assertTrue(refusal.needsOperator() && refusal.getMessage().contains("does not know the token"));
            }
        } finally {
            lender.destroyForcibly().waitFor();
        }
    }

    private Process idgen(String arguments) throws Exception {
        String command = System.getenv().getOrDefault("IDGEN_TEST_COMMAND", "target/debug/idgen");
        ProcessBuilder builder = new ProcessBuilder(arguments.split(" "));
        builder.command().add(0, Path.of(command).toAbsolutePath().toString());
        return builder.directory(folder.toFile()).redirectError(Redirect.DISCARD).start();
    }
}
