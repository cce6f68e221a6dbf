package inserts;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.Ids;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.Test;

/**
 * The guide lists each write that has another outcome with GeneratedId than with an auto-increment key.
 * IDGEN_TEST_GUIDE names the guide, and SPRING_DATASOURCE_URL a PostgreSQL.
 */
class DifferencesTest {
    private static final String HEADING = "### Differences from an auto-increment key";
    private static final String SAME = "no difference";

    /** The error is the name of an exception, or null. */
    record Outcome(String error, List<String> rows, boolean hasPresetId, int selects) {
    }

    private int selects;

    @Test
    void theGuideListsExactlyTheDifferences() throws IOException {
        Map<String, Consumer<Ways>> writes = Ways.all();
        writes.putAll(Ways.others());

        List<String> found = new ArrayList<>();
        try (Ids ids = Ids.forTest("snowflake", 7); SessionFactory factory = open(ids)) {
            writes.forEach((name, write) -> {
                List<String> differences = Rows.IDENTITY_PAIRS.stream()
                    .map(pair -> difference(
                        outcome(new Ways(factory, pair.ours()), write),
                        outcome(new Ways(factory, pair.theirs()), write)))
                    .toList();
                if (!differences.stream().allMatch(SAME::equals)) {
                    found.add(name + ": " + differences);
                }
            });
        }

        assertThat(found).containsExactlyInAnyOrderElementsOf(listed());
    }

    /** Reads the guide's table. A row can name several calls, as in "`merge`, `save` of a deleted entity". */
    private static List<String> listed() throws IOException {
        String guide = Files.readString(Path.of(System.getenv("IDGEN_TEST_GUIDE")));
        String section = guide.split(HEADING)[1].split("\n#")[0];

        List<String> listed = new ArrayList<>();
        for (String row : section.lines().filter(line -> line.startsWith("|")).skip(2).toList()) {
            String[] cells = row.split(" *\\| *");
            String calls = cells[1].split(" of ")[0];
            String entity = cells[1].substring(calls.length());

            // The difference is the same with any kind of version, and without one.
            List<String> differences = Collections.nCopies(Rows.IDENTITY_PAIRS.size(), cells[2]);
            for (String call : calls.split(", ")) {
                listed.add(call + entity + ": " + differences);
            }
        }
        return listed;
    }

    /** Describes what our key does differently, in the words of the guide. */
    private static String difference(Outcome ours, Outcome theirs) {
        if (ours.equals(theirs)) {
            return SAME;
        }

        if (!Objects.equals(ours.error, theirs.error)) {
            if (ours.error != null) {
                return theirs.error == null ? "fails" : "throws a different exception";
            }
            if (ours.rows.size() > theirs.rows.size()) {
                return "inserts instead of failing";
            }
        } else if (ours.rows.equals(theirs.rows)) {
            if (ours.hasPresetId && !theirs.hasPresetId) {
                return "keeps the id";
            }
            if (ours.selects == theirs.selects + 1) {
                return "one extra `SELECT`";
            }
        }
        return ours + " instead of " + theirs;
    }

    private Outcome outcome(Ways ways, Consumer<Ways> write) {
        ways.hql("delete from %s");
        selects = 0;

        String error = null;
        try {
            write.accept(ways);
        } catch (RuntimeException | AssertionError thrown) {
            error = thrown.getClass().getSimpleName();
        }
        int selectsOfWrite = selects;

        String query = "select r.id, r.name, p.name, u.name from " + ways.type().getSimpleName()
            + " r left join r.parent p left join r.uncascaded u order by r.name";
        List<Object[]> rows = ways.factory().fromTransaction(session ->
            session.createSelectionQuery(query, Object[].class).list());
        List<String> names = rows.stream().map(row -> row[1] + " under " + row[2] + " and " + row[3]).toList();
        boolean hasPresetId = rows.stream().anyMatch(row -> row[0].equals(Ways.PRESET_ID));
        return new Outcome(error, names, hasPresetId, selectsOfWrite);
    }

    private SessionFactory open(Ids ids) {
        String url = System.getenv("SPRING_DATASOURCE_URL");
        String user = System.getenv("SPRING_DATASOURCE_USERNAME");
        return InsertsTest.settings(url, user, ids).setStatementInspector(this::countSelect).buildSessionFactory();
    }

    private String countSelect(String statement) {
        if (statement.startsWith("select")) {
            selects++;
        }
        return statement;
    }
}
