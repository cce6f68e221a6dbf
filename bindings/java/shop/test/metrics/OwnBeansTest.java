package metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import idgen.Ids;
import idgen.Sequence;
import idgen.spring.Generators;
import idgen.spring.IdgenAutoConfiguration;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;

/** The metrics of an application that has handles or meters of its own. */
class OwnBeansTest {
    @TempDir
    private static Path folder;
    private final MeterRegistry registry = new SimpleMeterRegistry();

    @Test
    void theApplicationMayUseTheNamesOfTheMetricsOfTheProcess() {
        Consumer<GenericApplicationContext> beans = context -> {
            context.registerBean("early", InitializingBean.class, () -> () -> registry.counter("idgen.sequences.open"),
                bean -> bean.setDependsOn("binding"));
            context.registerBean(CommandLineRunner.class, () -> arguments -> registry.gauge("idgen.clock.skew", 7));
        };

        try (var context = start(beans)) {
            assertThat(context.isActive()).isTrue();
            assertThat(registry.get("idgen.clock.skew").gauge().value()).isEqualTo(7);
            assertThat(registry.get("idgen.sequences.open").counters()).hasSize(1);
        }
        assertThat(registry.getMeters()).hasSize(2);
    }

    @Test
    void theApplicationMayMeasureItsOwnBeansUnderOurNames() {
        Consumer<GenericApplicationContext> beans = context -> {
            List.of("one", "other")
                .forEach(name -> context.registerBean(name, Ids.class, () -> builder("js53").measured(true).open()));
            context.registerBean(CommandLineRunner.class,
                () -> arguments -> registry.counter("idgen.ids", "generator", "js53").increment());
        };

        try (var context = start(beans)) {
            assertThat(context.isActive()).isTrue();
            assertThat(registry.get("idgen.ids").counter().count()).isOne();
            assertThat(labels("idgen.ids")).containsExactly("js53");
            assertThat(labels("idgen.lease.healthy")).contains("js53", "js53#2");
        }
    }

    @Test
    void anUnmeasuredBeanExportsItsLeaseAsTheDefault() {
        try (var context = start(beans -> beans.registerBean(Ids.class, () -> builder("js53").open()))) {
            assertThat(context.getBean(Ids.class).metrics()).isEmpty();
            assertThat(registry.get("idgen.lease.healthy").tag("generator", "default").gauge().value()).isOne();
            assertThat(labels("idgen.lease.healthy")).doesNotContain("js53");
        }
    }

    @Test
    void severalBeansAreExportedUnderTheNameOfTheirScheme() {
        Consumer<GenericApplicationContext> beans = context -> List.of("one", "other")
            .forEach(name -> context.registerBean(name, Ids.class, () -> builder("js53").measured(true).open()));

        try (var context = start(beans)) {
            assertThat(labels("idgen.lease.healthy")).contains("js53", "js53#2");
            context.getBean("other", Ids.class).nextLongs(5);
            await().until(() -> registry.get("idgen.ids").tag("generator", "js53#2").functionCounter().count() == 5);
        }
    }

    @Test
    void aHandleIsExportedFromItsOpeningUntilItIsClosed() {
        try (var context = start(beans -> { }, "idgen.generators.js53.scheme=uuid-v4")) {
            try (Ids later = builder("js53").open()) {
                assertThat(later.metricsLabel()).isEqualTo("js53");
                await().atMost(Duration.ofMinutes(1)).until(() -> labels("idgen.lease.healthy").contains("js53#1"));
            }
            await().atMost(Duration.ofMinutes(1)).until(() -> !labels("idgen.lease.healthy").contains("js53#1"));

            context.getBean(Ids.class).nextUuid();
            assertThat(labels("idgen.ids")).contains("default", "js53").doesNotContain("uuid-v7", "uuid-v4");
        }
    }

    @Test
    void aSequenceBeanIsExportedBesideThoseThatSpringOpensLater() {
        Consumer<GenericApplicationContext> beans = context -> {
            context.registerBean("registry", MeterRegistry.class, () -> registry);
            context.getBeanDefinition("binding").setDependsOn("registry");
            List.of("own", "both", "a\\b").forEach(name -> addSequence(context, name));
        };

        try (var context = start(beans)) {
            context.getBean(Generators.class).sequence("both").nextLong();
            context.getBean(Generators.class).sequence("a\\b").nextLong();
            context.getBean("own", Sequence.class).nextLong();

            await().until(() -> numbers("own") == 1);
            assertThat(numbers("both")).isOne();
            assertThat(registry.get("idgen.sequence.ready").tag("sequence", "own").gauge().value()).isOne();
            assertThat(registry.get("idgen.sequence.ready").gauges()).map(meter -> meter.getId().getTag("sequence"))
                .containsOnlyOnce("own", "both", "a\\b").doesNotContain("a\\\\b");
        }
    }

    @Test
    void aRegistryThatIsNoBeanLeavesSequencesToTheApplication() {
        try (var context = start(beans -> addSequence(beans, "late"))) {
            context.getBean("late", Sequence.class).nextLong();
            registry.counter("idgen.sequence.numbers", "sequence", "late").increment(3);
            assertThat(registry.get("idgen.sequence.numbers").counter().count()).isEqualTo(3);
        }
    }

    @Test
    void theDisabledPropertyExportsOnlySequences() {
        Consumer<GenericApplicationContext> beans = all -> all.registerBean(Ids.class, () -> builder("js53").open());
        try (var context = start(beans, "idgen.metrics=false", "idgen.sequences.tickets.create-at=1")) {
            assertThat(context.isActive()).isTrue();
            assertThat(registry.getMeters()).isNotEmpty()
                .allMatch(meter -> "tickets".equals(meter.getId().getTag("sequence")));
        }
    }

    @Test
    void metersHaveHelpTextsAndOutliveTheirContext() {
        List<Meter> meters;
        try (var context = start(beans -> { }, "idgen.sequences.orders.create-at=1")) {
            context.getBean(Generators.class).sequence("orders").nextLong();
            meters = registry.getMeters();
            assertThat(meters).filteredOn(meter -> meter.getId().getTag("le") == null).isNotEmpty()
                .allMatch(meter -> meter.getId().getDescription() != null);
            assertThat(registry.get("idgen.sequence.numbers").functionCounter().count()).isOne();
        }

        meters.forEach(meter -> meter.measure().forEach(measurement -> measurement.getValue()));
        assertThat(registry.getMeters()).isEmpty();
    }

    /** Starts an application that binds the meters early, as Actuator may. */
    private ConfigurableApplicationContext start(Consumer<GenericApplicationContext> beans, String... properties) {
        return new SpringApplicationBuilder(IdgenAutoConfiguration.class).web(WebApplicationType.NONE)
            .properties("spring.config.name=none", "idgen.scheme=uuid-v7")
            .properties(properties)
            .initializers((GenericApplicationContext context) -> {
                context.registerBean("binding", InitializingBean.class,
                    () -> () -> context.getBean(MeterBinder.class).bindTo(registry));
                beans.accept(context);
            })
            .run("--idgen.store=" + folder); // an argument overrides IDGEN_STORE, and a default property does not
    }

    private List<String> labels(String name) {
        return registry.find(name).meters().stream().map(meter -> meter.getId().getTag("generator")).toList();
    }

    private double numbers(String sequence) {
        return registry.get("idgen.sequence.numbers").tag("sequence", sequence).functionCounter().count();
    }

    private static void addSequence(GenericApplicationContext context, String name) {
        context.registerBean(name, Sequence.class,
            () -> Sequence.builder(name).store(folder.toString()).createAt(1).open());
    }

    private static Ids.Builder builder(String scheme) {
        return Ids.builder(scheme).store(folder.toString()).maxWait(Duration.ofMinutes(1));
    }
}
