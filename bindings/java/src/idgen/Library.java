package idgen;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.zip.CRC32;

/**
 * Loads the native library from the jar, or from the file that {@code idgen.library} names.
 *
 * <p>Unless it fails, this code uses no lambda and joins no strings with {@code +}. The JVM needs tens of milliseconds
 * to link the first of each.
 */
final class Library {
    private static final String PROPERTY = "idgen.library";
    private static final String FILE = System.mapLibraryName("idgen_java");
    private static final int BUFFER_BYTES = 256 * 1_024;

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
        try {
            // An interned text is one object for all class loaders.
            synchronized (PROPERTY) {
                loadShared(chosen);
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
    private static void loadShared(String chosen) throws IOException {
        if (chosen != null) {
            String key = copy(chosen, OutputStream.nullOutputStream());
            if (System.getProperty(key) == null) {
                loadFile(Path.of(chosen), key);
                return;
            }
        }

        // Only this user can enter the folder, so no other user can replace the file.
        Path folder = Files.createTempDirectory("idgen");
        Path file = folder.resolve(FILE);
        try {
            String key;
            try (var out = new FileOutputStream(file.toFile())) {
                key = copy(chosen, out);
            }
            loadFile(file, key);
        } finally {
            // Windows cannot delete a library that is loaded.
            file.toFile().delete();
            folder.toFile().delete();
        }
    }

    /** Copies the library, and returns the name of the property that has the path of its first loaded copy. */
    private static String copy(String chosen, OutputStream out) throws IOException {
        try (InputStream library = chosen == null
            ? Library.class.getResourceAsStream("/".concat(resource())) : new FileInputStream(chosen)) {
            if (library == null) {
                throw new IOException("the jar has no library for this platform");
            }

            var checksum = new CRC32();
            byte[] buffer = new byte[BUFFER_BYTES];
            int count;
            while ((count = library.readNBytes(buffer, 0, buffer.length)) > 0) {
                checksum.update(buffer, 0, count);
                out.write(buffer, 0, count);
            }
            return "idgen.loaded.".concat(Long.toString(checksum.getValue()));
        }
    }

    @SuppressWarnings("restricted")
    private static void loadFile(Path file, String key) throws IOException {
        String path = file.toFile().getCanonicalPath();
        System.load(path);

        // A child process may have inherited the property, but not the library.
        for (String candidate : List.of(System.getProperty(key, path), path)) {
            if (bindAll(candidate)) {
                System.setProperty(key, candidate);
                return;
            }
        }
    }

    private static boolean bindAll(String path) {
        for (Method method : Native.class.getDeclaredMethods()) {
            if (Modifier.isNative(method.getModifiers()) && !bind(path, method)) {
                return false;
            }
        }
        return true;
    }

    private static boolean bind(String path, Method method) {
        String type = MethodType.methodType(method.getReturnType(), method.getParameterTypes()).descriptorString();
        return bind(Native.class, path.getBytes(UTF_8), method.getName().getBytes(UTF_8), type.getBytes(UTF_8));
    }

    private static native boolean bind(Class<?> owner, byte[] path, byte[] name, byte[] signature);

    private static String resource() {
        String system = System.getProperty("os.name").split(" ")[0].toLowerCase(Locale.ROOT);
        String platform = String.join("-", system, System.getProperty("os.arch"));
        return String.join("/", "idgen", hasMusl() ? platform.concat("-musl") : platform, FILE);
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
