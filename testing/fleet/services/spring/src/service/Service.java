package service;

import idgen.IdgenException;
import idgen.Ids;
import idgen.Sequence;
import idgen.spring.Generators;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** A service of monitored.py. */
@SpringBootApplication(proxyBeanMethods = false)
public final class Service {
    private Service() {
    }

    public static void main(String[] arguments) throws InterruptedException {
        var context = SpringApplication.run(Service.class, "--server.address=127.0.0.1", "--server.port=${PORT}",
            "--management.endpoints.web.exposure.include=prometheus");
        Ids ids = context.getBean(Ids.class);
        Sequence invoices = context.getBean(Generators.class).sequence("invoices");

        while (true) {
            try {
                ids.nextLong();
                invoices.nextLong();
            } catch (IdgenException failure) {
                System.err.println("error: " + failure.getMessage());
            }
            Thread.sleep(2000);
        }
    }
}
