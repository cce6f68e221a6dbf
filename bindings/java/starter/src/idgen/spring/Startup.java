package idgen.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextRefreshedEvent;

/** Tells when the application's own beans, runners and listeners have started, and so have registered their meters. */
final class Startup implements ApplicationListener<ApplicationEvent> {
    /** An application whose runner never returns does not become ready, so it counts as started after this long. */
    private static final long RUNNER_SECONDS = 30;

    private final ApplicationContext context;
    private final CompletableFuture<Void> started = new CompletableFuture<>();

    Startup(ApplicationContext context) {
        this.context = context;
    }

    /** Runs the action when the application has started, or now if it already has. */
    void whenDone(Runnable action) {
        started.thenRun(action).exceptionally(failure -> {
            System.getLogger("idgen").log(System.Logger.Level.WARNING, "cannot register the metrics", failure);
            return null;
        });
    }

    @Override
    public void onApplicationEvent(ApplicationEvent event) {
        if (event instanceof AvailabilityChangeEvent<?> change
            && change.getState() == ReadinessState.ACCEPTING_TRAFFIC) {
            started.complete(null);
        } else if (event instanceof ContextRefreshedEvent && event.getSource() == context) {
            // Only SpringApplication adds this bean, and only it has runners and announces readiness.
            if (context.containsLocalBean("springApplicationArguments")) {
                started.completeOnTimeout(null, RUNNER_SECONDS, TimeUnit.SECONDS);
            } else {
                started.complete(null);
            }
        }
    }
}
