package metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import idgen.Ids;
import idgen.spring.IdgenAutoConfiguration;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.mockito.Mockito;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** An application that registers meters under our names after its startup, as it does in a request. */
class LateMetersTest {
    @TempDir
    private static Path folder;
    private final ApplicationContextRunner application = new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(IdgenAutoConfiguration.class))
        .withBean("one", Ids.class, LateMetersTest::open)
        .withBean("other", Ids.class, LateMetersTest::open);

    /** Where the application registers its meters. */
    enum Route { ONLY_REGISTRY, COMPOSITE, PART_OF_COMPOSITE, COMPOSITE_WITHOUT_PART_BEANS }

    @ParameterizedTest
    @EnumSource
    void theyReplaceOurs(Route route) {
        var prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT).throwExceptionOnRegistrationFailure();
        MeterRegistry bound = route == Route.ONLY_REGISTRY ? prometheus : new CompositeMeterRegistry().add(prometheus);
        MeterRegistry registry = route == Route.PART_OF_COMPOSITE ? prometheus : bound;
        var runner = application.withBean("bound", MeterRegistry.class, () -> bound);
        if (route == Route.COMPOSITE || route == Route.PART_OF_COMPOSITE) {
            runner = runner.withBean("part", MeterRegistry.class, () -> prometheus);
        }

        runner.run(context -> {
            context.getBean(MeterBinder.class).bindTo(bound);
            String label = context.getBean("one", Ids.class).metricsLabel();
            assertThat(samples(prometheus, "idgen_ids_total")).contains(sample("idgen_ids_total", label, 0));

            // The counters have the ids of our meters but another type, and the timer has different tags.
            registry.counter("idgen.ids", "generator", label).increment(7);
            registry.counter("idgen.generation.slow.calls", "generator", label).increment();
            registry.timer("idgen.generation.latency", "bean", "one").record(Duration.ofSeconds(1));

            // Neither a handle that opens later nor the removal of our meters disturbs them.
            try (Ids later = open()) {
                String healthy = sample("idgen_lease_healthy", later.metricsLabel(), 1);
                await().atMost(Duration.ofMinutes(1)).until(() -> prometheus.scrape().contains(healthy));
            }
            ((AutoCloseable) context.getBean(MeterBinder.class)).close();

            assertThat(samples(prometheus, "idgen_ids_total")).containsExactly(sample("idgen_ids_total", label, 7));
            assertThat(samples(prometheus, "idgen_generation_latency_seconds_count"))
                .containsExactly("idgen_generation_latency_seconds_count{bean=\"one\"} 1");
        });
    }

    @Test
    void theRegistryMayBeAMock() {
        application.withBean(MeterRegistry.class, () -> Mockito.mock(MeterRegistry.class))
            .run(context -> assertThat(context).hasNotFailed());
    }

    private static List<String> samples(PrometheusMeterRegistry registry, String name) {
        return registry.scrape().lines().filter(line -> line.startsWith(name + "{")).toList();
    }

    private static String sample(String name, String generator, double value) {
        return name + "{generator=\"" + generator + "\"} " + value;
    }

    private static Ids open() {
        return Ids.builder("js53").store(folder.toString()).maxWait(Duration.ofMinutes(1)).measured(true).open();
    }
}
