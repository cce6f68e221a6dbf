package idgen;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import java.util.zip.CRC32;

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
        // A tool that relocates the package rewrites each text that begins with its name.
        String expected = "_idgen".substring(1);
        if (!Library.class.getPackageName().equals(expected)) {
            throw new UnsatisfiedLinkError("the package " + expected + " was relocated to "
                + Library.class.getPackageName() + ", but the native library finds its classes by their names;"
                + " exclude the package from the relocations of the Shade or Shadow plugin");
        }
        String chosen = System.getProperty(PROPERTY);
        try (InputStream library = chosen == null
            ? Library.class.getResourceAsStream("/" + resource()) : new FileInputStream(chosen)) {
            if (library == null) {
                throw new IOException("the jar has no library for this platform");
            }
            // An interned text is one object for all class loaders.
            synchronized (PROPERTY) {
                loadShared(library.readAllBytes(), chosen);
            }
        } catch (IOException | UnsatisfiedLinkError cause) {
            var error = new UnsatisfiedLinkError("cannot load " + resource() + ": " + cause.getMessage()
                + "; set java.io.tmpdir to a folder that allows executables, or " + PROPERTY
                + " to the path of a library that was built for this machine");
            error.initCause(cause);
            throw error;
        }
    }

    /** If another class loader has loaded the same library, uses that one: see {@code bind.rs}. */
    private static void loadShared(byte[] bytes, String chosen) throws IOException {
        var checksum = new CRC32();
        checksum.update(bytes);
        String key = "idgen.loaded." + ProcessHandle.current().pid() + "." + checksum.getValue();
        if (chosen != null && System.getProperty(key) == null) {
            loadFile(Path.of(chosen), key);
            return;
        }
        // Only this user can enter the folder, so no other user can replace the file.
        Path folder = Files.createTempDirectory("idgen");
        try {
            loadFile(Files.write(folder.resolve(FILE), bytes), key);
        } finally {
            // Windows cannot delete a library that is loaded.
            folder.resolve(FILE).toFile().delete();
            folder.toFile().delete();
        }
    }

    @SuppressWarnings("restricted")
    private static void loadFile(Path file, String key) throws IOException {
        String path = file.toFile().getCanonicalPath();
        System.load(path);
        for (String candidate : List.of(System.getProperty(key, path), path)) {
            var natives = Stream.of(Native.class.getDeclaredMethods())
                .filter(method -> Modifier.isNative(method.getModifiers()));
            if (natives.allMatch(method -> bind(candidate, method))) {
                System.setProperty(key, candidate);
                return;
            }
        }
    }

    private static boolean bind(String path, Method method) {
        String type = MethodType.methodType(method.getReturnType(), method.getParameterTypes()).descriptorString();
        return bind(Native.class, path.getBytes(UTF_8), method.getName().getBytes(UTF_8), type.getBytes(UTF_8));
    }

    private static native boolean bind(Class<?> owner, byte[] path, byte[] name, byte[] signature);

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
