package idgen.spring;

import java.util.HashMap;
import java.util.Map;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Refuses {@code IDGEN_STORE=this-machine} if it overrides the application's own store.
 *
 * <p>Spring binds that variable to {@code idgen.store}, and prefers it to the application's files. An operator who sets
 * it for all services of a machine would move this one to another store, where its sequences begin again.
 */
final class StoreOverride {
    private static final String VARIABLE = "IDGEN_STORE";
    private static final String THIS_MACHINE = "this-machine";

    private StoreOverride() {
    }

    /** Checks the store that Spring has chosen, which may be null. */
    static void check(String store, Environment environment) {
        if (store == null || !isThisMachine(store) || !(environment instanceof ConfigurableEnvironment sources)) {
            return;
        }

        // An unresolved placeholder, such as ${IDGEN_STORE}, names no store.
        String configured = storeWithoutVariable(sources);
        if (configured.isBlank() || configured.startsWith("${") || isThisMachine(configured)) {
            return;
        }

        // The configured address may contain a password, so the message does not show it.
        throw new IllegalArgumentException("IDGEN_STORE=this-machine overrides the store in the property idgen.store, "
            + "so ids and numbers could repeat; unset IDGEN_STORE only if the application has never run with this "
            + "value, and otherwise set idgen.store to this-machine");
    }

    private static String storeWithoutVariable(ConfigurableEnvironment environment) {
        var sources = new MutablePropertySources();
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof SystemEnvironmentPropertySource variables
                && variables.getSource().containsKey(VARIABLE)) {
                Map<String, Object> others = new HashMap<>(variables.getSource());
                others.remove(VARIABLE);
                sources.addLast(new SystemEnvironmentPropertySource(source.getName(), others));
            } else if (!ConfigurationPropertySources.isAttachedConfigurationPropertySource(source)) {
                // The attached source is a view of all others, including the variable.
                sources.addLast(source);
            }
        }

        var placeholders = new PropertySourcesPlaceholdersResolver(sources);
        var binder = new Binder(ConfigurationPropertySources.from(sources), placeholders);
        return binder.bind("idgen.store", String.class).orElse("");
    }

    private static boolean isThisMachine(String store) {
        return store.strip().equals(THIS_MACHINE);
    }
}
