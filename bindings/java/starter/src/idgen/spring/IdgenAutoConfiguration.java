package idgen.spring;

import com.baomidou.mybatisplus.core.incrementer.IdentifierGenerator;
import idgen.Ids;
import idgen.hibernate.Handles;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.io.IOException;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.jdbc.core.mapping.JdbcMappingContext;
import org.springframework.orm.jpa.AbstractEntityManagerFactoryBean;

/** Opens the application's handles, and integrates them with the frameworks on the classpath. */
@AutoConfiguration(beforeName = "com.baomidou.mybatisplus.autoconfigure.IdentifierGeneratorAutoConfiguration")
@EnableConfigurationProperties(IdgenProperties.class)
public class IdgenAutoConfiguration {
    @Bean
    Opener idgenOpener(IdgenProperties properties, ApplicationContext context) throws IOException {
        return new Opener(properties, context);
    }

    @Bean
    @ConditionalOnMissingBean
    Ids ids(IdgenProperties properties, Opener opener) {
        return opener.ids(new IdgenProperties.Generator(properties.scheme(), properties.node(), properties.spread()));
    }

    @Bean
    Generators idgenGenerators(IdgenProperties properties, Opener opener, ObjectProvider<Ids> usual) {
        return new Generators(properties, opener, usual.getIfUnique());
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass({AbstractEntityManagerFactoryBean.class, jakarta.persistence.Entity.class})
    static class Jpa {
        @Bean
        static BeanPostProcessor idgenForHibernate(ObjectProvider<Generators> generators) {
            // Hibernate's own injection of beans fails under AOT.
            return new BeanPostProcessor() {
                @Override
                public Object postProcessBeforeInitialization(Object bean, String name) {
                    if (bean instanceof AbstractEntityManagerFactoryBean factory) {
                        factory.getJpaPropertyMap().putIfAbsent(Handles.SETTING, generators.getObject());
                    }
                    return bean;
                }
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(JdbcMappingContext.class)
    static class DataJdbc {
        @Bean
        DataJdbcIds idgenForDataJdbc(Generators generators, ObjectProvider<JdbcMappingContext> mappings) {
            return new DataJdbcIds(generators, mappings);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(IdentifierGenerator.class)
    static class MybatisPlus {
        @Bean
        @ConditionalOnMissingBean
        IdentifierGenerator idgenIdentifierGenerator(Generators generators) {
            return new MybatisIds(generators);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(com.fasterxml.jackson.databind.Module.class)
    static class Jackson2 {
        @Bean
        com.fasterxml.jackson.databind.Module idgenJackson2Module() {
            return Jackson2Keys.module();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(tools.jackson.databind.JacksonModule.class)
    static class Jackson3 {
        @Bean
        tools.jackson.databind.JacksonModule idgenJackson3Module() {
            return Jackson3Keys.module();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class Actuator {
        @Bean
        @ConditionalOnProperty(name = "management.health.idgen.enabled", matchIfMissing = true)
        HealthIndicator idgenHealthIndicator(Generators all) {
            return () -> Health.status(all.status()).withDetails(all.details()).build();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class Micrometer {
        @Bean
        Startup idgenStartup(ApplicationContext context) {
            return new Startup(context);
        }

        @Bean
        static NameWatch idgenNameWatch() {
            return new NameWatch();
        }

        @Bean
        MeterBinder idgenMeters(Generators generators, IdgenProperties properties, Startup startup, NameWatch watch) {
            return new Meters(generators, properties.metrics(), startup, watch);
        }
    }
}
