import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Table;
import java.net.URI;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Scanner;
import java.util.Set;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.hibernate.Session;
import org.hibernate.annotations.ColumnDefault;
import org.hibernate.annotations.DynamicInsert;
import org.hibernate.cfg.Configuration;

/** An app that ledger.py drives through its standard input. Its versions differ only in {@link Migrated}. */
public final class Club {
    @Entity(name = "User")
    @Table(name = "users")
    @DynamicInsert
    static class User extends Migrated {
        String name;
        @ColumnDefault("'free'")
        String plan;
        @ColumnDefault("0")
        int visits;
        @OneToMany(mappedBy = "user")
        Set<Ticket> tickets = new HashSet<>();
        @ManyToMany
        @JoinTable(name = "memberships", joinColumns = @JoinColumn(name = "user_id"),
                inverseJoinColumns = @JoinColumn(name = "team_id"))
        Set<Team> teams = new HashSet<>();
    }

    @Entity(name = "Team")
    @Table(name = "teams")
    static class Team extends Migrated {
        String name;
    }

    @Entity(name = "Ticket")
    @Table(name = "tickets")
    static class Ticket {
        @Id
        @GeneratedValue(strategy = GenerationType.IDENTITY)
        Long id;
        String note;
        @ManyToOne
        User user;
    }

    /** No migration touches this table, but {@code validate} looks for it. */
    @Entity(name = "Product")
    @Table(name = "products")
    static class Product {
        @Id
        Long id;
    }

    public static void main(String[] arguments) {
        Logger.getLogger("").setLevel(Level.WARNING);
        var database = URI.create(System.getenv("DATABASE_URL"));
        var configuration = new Configuration()
                .addAnnotatedClasses(User.class, Team.class, Ticket.class, Product.class)
                .setJdbcUrl("jdbc:postgresql://" + database.getHost() + ":" + database.getPort() + database.getPath())
                .setCredentials(database.getUserInfo(), "")
                .setProperty("hibernate.jdbc.use_get_generated_keys", "false")
                .setProperty("hibernate.hbm2ddl.auto", arguments.length > 0 ? "create-only" : "validate");
        try (var factory = configuration.buildSessionFactory(); var input = new Scanner(System.in)) {
            while (arguments.length == 0 && input.hasNextLine()) {
                String[] words = input.nextLine().split(" ");
                System.out.println(factory.<String>fromTransaction(session -> run(session, words)));
            }
        }
    }

    private static String run(Session session, String[] words) {
        User user = find(session, User.class, "name", words[1]);
        switch (words[0]) {
            case "add" -> add(session, words[1]);
            case "visit" -> user.visits++;
            case "assign" ->
                find(session, Ticket.class, "note", words[1]).user = find(session, User.class, "name", words[2]);
            case "join" -> user.teams.add(find(session, Team.class, "name", words[2]));
            case "leave" -> user.teams.remove(find(session, Team.class, "name", words[2]));
            default -> {
                return show(user);
            }
        }
        return "done";
    }

    private static void add(Session session, String name) {
        var ticket = new Ticket();
        ticket.note = name;
        ticket.user = new User();
        ticket.user.name = name;
        session.persist(ticket.user);
        session.persist(ticket);
    }

    private static String show(User user) {
        var words = new ArrayList<>(List.of("" + user.id, user.plan, "" + user.visits));
        words.addAll(user.tickets.stream().map(ticket -> ticket.note).sorted().toList());
        words.addAll(user.teams.stream().map(team -> team.name).sorted().toList());
        return String.join(" ", words);
    }

    private static <T> T find(Session session, Class<T> entity, String field, String value) {
        String query = "from " + entity.getSimpleName() + " where " + field + " = :value";
        return session.createSelectionQuery(query, entity).setParameter("value", value).getSingleResultOrNull();
    }
}
