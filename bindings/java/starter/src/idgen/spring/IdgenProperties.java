package idgen.spring;

import java.time.Duration;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The starter's settings. An unknown one is an error: a misspelt store would put each replica on its own folder.
 *
 * @param store Address of the server that all replicas share, a folder, a jdbc: address, or "datasource".
 * @param scheme Scheme of the default generator: a name, a file's path, or a classpath: resource.
 * @param node Node id of the default generator. The default is any free one.
 * @param spread Whether the default generator distributes id % n evenly at low rates.
 * @param maxWait How long a call may wait for an id.
 * @param metrics Whether generators and the clock are measured, if Micrometer is present.
 * @param generators Additional generators, by name.
 * @param sequences Sequences to open at startup, by name.
 */
@ConfigurationProperties(prefix = "idgen", ignoreUnknownFields = false)
public record IdgenProperties(
    String store,
    @DefaultValue("snowflake") String scheme,
    Long node,
    boolean spread,
    Duration maxWait,
    @DefaultValue("true") boolean metrics,
    @DefaultValue Map<String, Generator> generators,
    @DefaultValue Map<String, Numbers> sequences) {

    /**
     * The settings of a generator.
     *
     * @param scheme A name, a file's path, or a classpath: resource.
     * @param node Node id. The default is any free one.
     * @param spread Whether to distribute id % n evenly at low rates.
     */
    public record Generator(@DefaultValue("snowflake") String scheme, Long node, boolean spread) {
    }

    /**
     * The settings of a sequence.
     *
     * @param createAt First number, if the sequence is missing.
     */
    public record Numbers(Long createAt) {
    }

    /** Leaves out the store, whose address may have a password. */
    @Override
    public String toString() {
        return "IdgenProperties[" + scheme + ", " + generators + ", " + sequences + "]";
    }
}
