package idgen;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/** Loads the native library from the jar, or from the file that {@code idgen.library} names. */
final class Library {
    private static final String PROPERTY = "idgen.library";
    private static final String FILE = System.mapLibraryName("idgen_java");

    private Library() {
    }

    /** Prints the library's path inside the jar, for the script that builds the jar. */
    public static void main(String[] arguments) {
        System.out.println(resource());
    }

    static void load() {
        String chosen = System.getProperty(PROPERTY);
        if (chosen != null) {
            System.load(Path.of(chosen).toAbsolutePath().toString());
            return;
        }
        try (InputStream library = Library.class.getResourceAsStream("/" + resource())) {
            if (library == null) {
                throw new IOException("the jar has no library for this platform");
            }
            loadCopy(library);
        } catch (IOException | UnsatisfiedLinkError cause) {
            var error = new UnsatisfiedLinkError("cannot load " + resource() + ": " + cause.getMessage()
                + "; set java.io.tmpdir to a folder from which programs may run, or " + PROPERTY
                + " to the path of a library that was built for this machine");
            error.initCause(cause);
            throw error;
        }
    }

    private static void loadCopy(InputStream library) throws IOException {
        // Only this user can enter the folder, so no other user can replace the file.
        Path folder = Files.createTempDirectory("idgen").toAbsolutePath();
        Path file = folder.resolve(FILE);
        try {
            Files.copy(library, file);
            System.load(file.toString());
        } finally {
            // Windows cannot delete a library that is loaded.
            file.toFile().delete();
            folder.toFile().delete();
        }
    }

    private static String resource() {
        String system = System.getProperty("os.name").split(" ")[0].toLowerCase(Locale.ROOT);
        return "idgen/" + system + "-" + System.getProperty("os.arch") + (hasMusl() ? "-musl/" : "/") + FILE;
    }

    /** Whether this JVM runs on musl. A machine may have both libraries for C. */
    private static boolean hasMusl() {
        try {
            return Files.readString(Path.of("/proc/self/maps"), StandardCharsets.ISO_8859_1).contains("/ld-musl-");
        } catch (IOException noLinux) {
            return false;
        }
    }
}
