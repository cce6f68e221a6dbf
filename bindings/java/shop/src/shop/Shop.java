package shop;

import com.baomidou.mybatisplus.annotation.IdType;
import com.baomidou.mybatisplus.annotation.TableId;
import com.baomidou.mybatisplus.annotation.TableName;
import com.baomidou.mybatisplus.core.mapper.BaseMapper;
import com.baomidou.mybatisplus.extension.toolkit.Db;
import idgen.Ids;
import idgen.hibernate.GeneratedId;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.ibatis.annotations.Mapper;
import org.hibernate.SessionFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.http.ResponseEntity;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** Inserts rows through JPA and MyBatis-Plus. */
@SpringBootApplication
@RestController
public class Shop {
    @Entity(name = "orders")
    public static class Order {
        @Id @GeneratedId(allowAssigned = true) public Long id;
        public long cents = 7;
    }

    @Entity(name = "ticket")
    public static class Ticket {
        @Id @GeneratedId("tickets") public String id;
    }

    @Entity(name = "token")
    public static class Token {
        @Id @GeneratedId public UUID id;
    }

    @Entity(name = "invoice")
    public static class Invoice {
        @Id @GeneratedId(sequence = "invoices") public long id;
    }

    @TableName("orders")
    public static class Row {
        @TableId(type = IdType.ASSIGN_ID) public Long id;
        public Long cents = 7L;
    }

    @TableName("ticket")
    public static class Code {
        @TableId(type = IdType.ASSIGN_UUID) public String id;
    }

    @TableName("orders")
    public static class Narrow {
        public Integer id;
    }

    @TableName("orders")
    public static class Primitive {
        public long id;
    }

    @Mapper
    public interface Rows extends BaseMapper<Row> {
    }

    @Mapper
    public interface Codes extends BaseMapper<Code> {
    }

    @Mapper
    public interface Narrows extends BaseMapper<Narrow> {
    }

    @Mapper
    public interface Primitives extends BaseMapper<Primitive> {
    }

    @PersistenceContext
    private EntityManager entities;

    public static void main(String[] arguments) {
        SpringApplication.run(Shop.class, arguments);
    }

    @GetMapping("/jpa")
    @Transactional
    public List<Order> jpa() {
        return Stream.generate(Order::new).limit(20).peek(entities::persist).toList();
    }

    @GetMapping("/statements")
    public long statements() {
        var factory = entities.getEntityManagerFactory().unwrap(SessionFactory.class);
        return factory.getStatistics().getPrepareStatementCount();
    }

    @GetMapping("/kinds")
    @Transactional
    public List<Object> kinds() {
        var persisted = new Order();
        var merged = new Order();
        persisted.id = 1L;
        merged.id = 2L;
        List<Object> all = new ArrayList<>(List.of(new Ticket(), new Token(), new Invoice(), persisted));
        all.forEach(entities::persist);
        // Spring Data's save merges an entity that has an id.
        all.add(entities.merge(merged));
        return all;
    }

    @GetMapping("/mybatis/{entity}")
    public List<Object> mybatis(@PathVariable String entity) throws ReflectiveOperationException {
        Object row = Class.forName("shop.Shop$" + entity).getConstructor().newInstance();
        Db.save(row);
        return List.of(row);
    }

    /** Hibernate without Spring. */
    @GetMapping("/plain")
    public Order plain() {
        var settings = new org.hibernate.cfg.Configuration().addAnnotatedClass(Order.class)
            .setProperty("hibernate.connection.url", System.getenv("SPRING_DATASOURCE_URL"))
            .setProperty("hibernate.connection.username", System.getenv("SPRING_DATASOURCE_USERNAME"));
        settings.getProperties().put("idgen.ids", Ids.forTest("snowflake", 7));
        var order = new Order();
        try (SessionFactory factory = settings.buildSessionFactory()) {
            factory.inTransaction(session -> session.persist(order));
        }
        return order;
    }

    @ExceptionHandler
    public ResponseEntity<String> failed(RuntimeException failure) {
        return ResponseEntity.internalServerError().body(NestedExceptionUtils.getMostSpecificCause(failure).toString());
    }
}
