package idgen.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.context.ApplicationContext;

/** Turns an address of JDBC into one of idgen, which opens its own connection. */
final class JdbcAddress {
    private static final String OWN = "datasource";
    private static final Pattern SERVER = Pattern.compile("jdbc:(postgresql|mysql|mariadb)://([^?]*)\\??(.*)");
    private static final Pattern IN_MEMORY = Pattern.compile("jdbc:(h2:mem|hsqldb:mem|derby:memory):.*");
    /** The options that mean the same to idgen. Most others only tune the driver. */
    private static final Pattern KEPT = Pattern.compile("idgen|durable|fleet|place|nodes|datacenter|outage|reserve"
        + "|window|take-over|password-file|options(\\[.*])?|ssl(mode|rootcert|ca|cert|key|-.*)"
        + "|channelBinding|gssEncMode|requireAuth|sslNegotiation|restrictedAuth|disabledAuthenticationPlugins"
        + "|application_name|statement-cache-capacity|charset|collation|time-zone");

    private JdbcAddress() {
    }

    /**
     * Whether the store is the application's database, and that is in this JVM's memory. A test slice puts
     * such a database in place of the one in Spring's settings.
     */
    static boolean isInMemory(String store, ApplicationContext context) {
        if (!isOwn(store)) {
            return false;
        }
        String url = ofPool(context, "jdbcUrl", "url").orElseGet(() -> ofConnection(context));
        return IN_MEMORY.matcher(url).matches();
    }

    /** Returns any other store as it is. */
    static String resolve(String store, ApplicationContext context) {
        boolean isOwn = isOwn(store);
        if (!isOwn && !store.startsWith("jdbc:")) {
            return store;
        }
        String own = setting(context, "jdbcUrl", "url");
        String url = isOwn ? own + store.substring(OWN.length()).replace('?', own.contains("?") ? '&' : '?') : store;
        // The application's password must not go to another server.
        boolean isSame = url.replaceAll("\\?.*", "").equals(own.replaceAll("\\?.*", ""));
        return convert(url, isSame ? setting(context, "username") : "", isSame ? setting(context, "password") : "");
    }

    static String convert(String url, String user, String password) {
        Matcher parts = SERVER.matcher(url);
        if (!parts.matches()) {
            throw new IllegalArgumentException("idgen.store supports only the JDBC URLs of PostgreSQL, MySQL and "
                + "MariaDB; with another database, use a separate store such as redis://cache");
        }
        Map<String, String> given = new TreeMap<>(Map.of("user", user, "password", password));
        for (String option : parts.group(3).split("&")) {
            String[] pair = option.split("=", 2);
            String value = pair.length == 1 ? "true" : URLDecoder.decode(pair[1], UTF_8);
            given.put(URLDecoder.decode(pair[0], UTF_8), value);
        }
        boolean isPostgres = parts.group(1).equals("postgresql");
        Map<String, String> options = isPostgres ? ofPostgres(given) : ofMysql(given);
        given.keySet().stream().filter(KEPT.asMatchPredicate()).forEach(name -> options.put(name, given.get(name)));
        String login = (encoded(given.get("user")) + ":" + encoded(given.get("password"))).replaceAll(":$", "");
        String query = options.entrySet().stream().map(it -> it.getKey() + "=" + encoded(it.getValue()))
            .collect(Collectors.joining("&"));
        return (isPostgres ? "postgres://" : "mysql://") + (login.isEmpty() ? "" : login + "@") + parts.group(2)
            + (query.isEmpty() ? "" : "?" + query);
    }

    private static Map<String, String> ofPostgres(Map<String, String> given) {
        Map<String, String> options = new TreeMap<>();
        options.compute("options[search_path]", (name, none) -> given.get("currentSchema"));
        if (isSet(given, "ssl")) {
            options.put("sslmode", "verify-full");
        }
        return options;
    }

    /** MySQL's and MariaDB's drivers each have old and new names for the same modes. */
    private static Map<String, String> ofMysql(Map<String, String> given) {
        String old = isSet(given, "verifyServerCertificate") ? "VERIFY_CA" : isSet(given, "useSsl") ? "verify-full"
            : isSet(given, "requireSSL") || isSet(given, "useSSL") ? "REQUIRED" : "PREFERRED";
        String mode = given.getOrDefault("sslMode", old).toUpperCase(Locale.ROOT).replace('-', '_');
        var names = Map.of("DISABLE", "DISABLED", "TRUST", "REQUIRED", "VERIFY_FULL", "VERIFY_IDENTITY");
        Map<String, String> options = new TreeMap<>(Map.of("ssl-mode", names.getOrDefault(mode, mode)));
        options.compute("ssl-ca", (name, none) -> given.get("serverSslCert"));
        return options;
    }

    private static boolean isSet(Map<String, String> given, String name) {
        return Boolean.parseBoolean(given.get(name));
    }

    /** Reads the first of these properties that the pool has, or else the last from Spring's settings. */
    private static String setting(ApplicationContext context, String... names) {
        return ofPool(context, names)
            .orElseGet(() -> context.getEnvironment().getProperty("spring.datasource." + names[names.length - 1], ""));
    }

    private static Optional<String> ofPool(ApplicationContext context, String... names) {
        var pool = Stream.ofNullable(context.getBeanProvider(DataSource.class).getIfUnique()).map(BeanWrapperImpl::new);
        return pool.flatMap(it -> Stream.of(names).filter(it::isReadableProperty).map(it::getPropertyValue))
            .filter(Objects::nonNull).map(String::valueOf).findFirst();
    }

    /** Returns the address behind a data source that does not name it, or else an empty text. */
    private static String ofConnection(ApplicationContext context) {
        DataSource source = context.getBeanProvider(DataSource.class).getIfUnique();
        try (Connection connection = source == null ? null : source.getConnection()) {
            return connection == null ? "" : String.valueOf(connection.getMetaData().getURL());
        } catch (SQLException | RuntimeException unreachable) {
            // A data source that routes by tenant has no connection outside a request.
            return "";
        }
    }

    private static boolean isOwn(String store) {
        return store.equals(OWN) || store.startsWith(OWN + "?");
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
