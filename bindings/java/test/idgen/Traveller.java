package idgen;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.util.Base64;

/** Prints two serialised handles of its environment's store, or the node id of the one that it is given. */
final class Traveller {
    private Traveller() {
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length == 0) {
            System.out.println(write(Ids.open("snowflake")));
            System.out.println(write(Ids.builder("snowflake").sendPassword(true).open()));
            return;
        }
        try {
            Ids ids = read(arguments[0]);
            System.out.println(ids.scheme().inspect(ids.nextLong()).node().orElseThrow());
        } catch (IdgenException | IllegalArgumentException refused) {
            System.out.println("refused: " + refused.getMessage());
        }
    }

    static String write(Object handle) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var stream = new ObjectOutputStream(bytes)) {
            stream.writeObject(handle);
        }
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }

    @SuppressWarnings("unchecked")
    static <T> T read(String text) throws IOException, ClassNotFoundException {
        try (var stream = new ObjectInputStream(new ByteArrayInputStream(Base64.getDecoder().decode(text)))) {
            return (T) stream.readObject();
        }
    }
}
