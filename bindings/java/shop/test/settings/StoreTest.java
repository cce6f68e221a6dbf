package settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import idgen.spring.Generators;
import idgen.spring.IdgenAutoConfiguration;
import idgen.spring.IdgenProperties;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.StandardEnvironment;

/** The variable {@code IDGEN_STORE} beside the property {@code idgen.store}. */
class StoreTest {
    private static final Map<String, Object> THIS_MACHINE = Map.of("IDGEN_STORE", "this-machine");

    @TempDir
    private Path folder;

    @Test
    void thisMachineCannotOverrideAConfiguredStore() {
        String store = "idgen.store=" + folder;
        assertThat(nextInvoice(store)).isEqualTo(1000);

        for (String property : new String[] {store, "idgen.store=${IDGEN_STORE:" + folder + "}"}) {
            assertThatThrownBy(() -> start(THIS_MACHINE, property).close())
                .rootCause()
                .hasMessageContaining("IDGEN_STORE=this-machine overrides the store")
                .hasMessageContaining("unset IDGEN_STORE");
        }

        assertThat(nextInvoice(store)).isEqualTo(1001);
    }

    @Test
    void thisMachineIsAcceptedWithoutAnotherStore() {
        String[] properties =
            {"idgen.spread=false", "idgen.store=", "idgen.store=this-machine", "idgen.store=${IDGEN_STORE}"};
        for (String property : properties) {
            assertThat(storeOf(start(THIS_MACHINE, property))).isEqualTo("this-machine");
        }
    }

    @Test
    void otherOverridesAreAccepted() {
        String store = "idgen.store=" + folder;
        assertThat(storeOf(start(Map.of("IDGEN_STORE", "redis://cache"), store))).isEqualTo("redis://cache");
        assertThat(storeOf(start(THIS_MACHINE, store, "--idgen.store=this-machine"))).isEqualTo("this-machine");
    }

    private static long nextInvoice(String property) {
        try (var context = start(Map.of(), property, "--idgen.sequences.invoices.create-at=1000")) {
            return context.getBean(Generators.class).sequence("invoices").nextLong();
        }
    }

    private static String storeOf(ConfigurableApplicationContext context) {
        try (context) {
            return context.getBean(IdgenProperties.class).store();
        }
    }

    /** Starts an application with only these environment variables, which take precedence over the property. */
    private static ConfigurableApplicationContext start(
        Map<String, Object> variables, String property, String... arguments) {
        var environment = new StandardEnvironment() {
            @Override
            public Map<String, Object> getSystemEnvironment() {
                return variables;
            }
        };

        return new SpringApplicationBuilder(IdgenAutoConfiguration.class)
            .environment(environment)
            .web(WebApplicationType.NONE)
            .bannerMode(Banner.Mode.OFF)
            .properties(property, "idgen.scheme=uuid-v7", "spring.config.name=none", "logging.level.root=off")
            .run(arguments);
    }
}
