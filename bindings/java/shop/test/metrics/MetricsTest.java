package metrics;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.Ids;
import idgen.spring.IdgenAutoConfiguration;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

class MetricsTest {
    private final MeterRegistry registry = new SimpleMeterRegistry();
    private final ApplicationContextRunner application = new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(IdgenAutoConfiguration.class))
        .withPropertyValues("idgen.scheme=uuid-v7");

    @Test
    void thePropertyAlsoDisablesTheMetricsOfTheProcess() {
        application.withPropertyValues("idgen.metrics=false").run(context -> {
            context.getBean(MeterBinder.class).bindTo(registry);
            assertThat(registry.getMeters()).isEmpty();
        });
    }

    @Test
    void aScrapeWorksWhileAndAfterTheStaticMethodsAreMocked() {
        application.run(context -> {
            try (var mocked = Mockito.mockStatic(Ids.class)) {
                context.getBean(MeterBinder.class).bindTo(registry);
                assertThat(openSequences()).isZero();
                mocked.verify(Ids::allMetrics, Mockito.atLeastOnce());
            }
            assertThat(openSequences()).isNotNaN();
        });
    }

    /** Micrometer returns NaN if the gauge throws an exception. */
    private double openSequences() {
        return registry.get("idgen.sequences.open").gauge().value();
    }
}
