package service;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.Ids;
import io.micrometer.core.instrument.MeterRegistry;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.bean.override.mockito.MockitoBean;

@SpringBootTest
class MockTest {
    @MockitoBean
    private Ids ids;

    @Test
    void actuatorStartsWithAMockedHandle(@Autowired MeterRegistry registry) {
        assertThat(registry.find("idgen.ids").meters()).isEmpty();
        assertThat(registry.get("idgen.sequences.open").gauge().value()).isZero();
    }
}
