import java.util.Map;
import org.flywaydb.core.Flyway;

/** Runs the migrations in the working folder. Arguments: a JDBC address, a user, and settings as NAME=VALUE. */
public final class Migrate {
    public static void main(String[] arguments) {
        var flyway = Flyway.configure().dataSource(arguments[0], arguments[1], "").locations("filesystem:.");
        for (int i = 2; i < arguments.length; i++) {
            String[] setting = arguments[i].split("=");
            flyway.configuration(Map.of("flyway." + setting[0], setting[1]));
        }
        System.out.println("executed: " + flyway.load().migrate().migrationsExecuted);
    }
}
