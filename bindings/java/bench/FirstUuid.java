package bench;

import com.fasterxml.uuid.Generators;
import idgen.Uuids;
import java.util.UUID;

/** Prints one UUID from the library that the argument names. The benchmark measures the whole process. */
public final class FirstUuid {
    private FirstUuid() {
    }

    public static void main(String[] arguments) {
        UUID id = switch (arguments[0]) {
            case "idgen" -> Uuids.v7();
            case "jdk" -> UUID.randomUUID();
            case "java-uuid-generator" -> Generators.timeBasedEpochGenerator().generate();
            default -> throw new IllegalArgumentException(arguments[0]);
        };
        System.out.println(id);
    }
}
