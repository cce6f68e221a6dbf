//! Holds the views against the original: the tables after their migration has ended.
//!
//! Two databases get the same generated schema. One is migrated to the end, and the other up to the
//! views. Each role then runs the same statements in both, also after each change of the tables.
//!
//! To see the test fail, set IDGEN_TEST_VIEWS_BY to the command of the release 1cded443, which then
//! creates the views.

use std::collections::BTreeSet;

use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use super::limits::Limit;
use super::shape::{CREATE_ROLES, ROLES, Shape, Statement, Table, policy_on};
use super::{open, views, views_check};
use crate::course::advance_to;
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// Runs a statement as a role, and undoes it. Returns its result and the rows of all tables after
/// it, or `error` and the code. Ids from after 2024 differ between the databases, and become `new`.
const PROBE: &str = r"
CREATE FUNCTION pg_temp.probe(role text, statement text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    it record;
    found text[];
    count bigint;
BEGIN
    PERFORM setval(oid, 100) FROM pg_class WHERE relname IN ('orders_id_seq', 'salaries_id_seq');
    PERFORM set_config('role', role, true);
    IF statement ~ '^SELECT|RETURNING' THEN
        FOR it IN EXECUTE statement LOOP found := found || it::text; END LOOP;
    ELSE
        EXECUTE statement;
        GET DIAGNOSTICS count = ROW_COUNT;
    END IF;
    RESET ROLE;
    IF statement !~ '^SELECT' THEN
        found := found || ARRAY(SELECT t::text FROM users t UNION ALL SELECT t::text FROM orders t
            UNION ALL SELECT t::text FROM salaries t UNION ALL SELECT t::text FROM users_tags t
            UNION ALL SELECT t::text FROM tags t);
    END IF;
    RAISE USING ERRCODE = 'UNDO1', MESSAGE = concat(count, ARRAY(SELECT regexp_replace(line,
        '\m(?!' || current_setting('app.prefix') || ')\d{15,}', 'new', 'g') FROM unnest(found) line ORDER BY 1));
EXCEPTION
    WHEN SQLSTATE 'UNDO1' THEN RETURN SQLERRM;
    WHEN OTHERS THEN RETURN 'error ' || SQLSTATE || ' ' || SQLERRM;
END $$";

/// The usual changes of a table, each after the change that prepares it. `$t` stands for the table.
const CHANGES: [(&str, &str); 12] = [
    ("", "ALTER TABLE $t ADD extra int DEFAULT 7"),
    ("ALTER TABLE $t ADD size int DEFAULT 1", "ALTER TABLE $t ALTER size SET DEFAULT 2"),
    ("ALTER TABLE $t ADD kind int DEFAULT 1", "ALTER TABLE $t ALTER kind DROP DEFAULT"),
    ("ALTER TABLE $t ADD note int DEFAULT 1", "ALTER TABLE $t RENAME note TO remark"),
    (
        "ALTER TABLE $t ADD age int",
        "ALTER TABLE $t RENAME age TO age_old; ALTER TABLE $t ADD age text",
    ),
    ("ALTER TABLE $t ADD gone int", "ALTER TABLE $t DROP gone CASCADE"),
    ("REVOKE ALL ON $t FROM @member, @team, PUBLIC", "GRANT ALL ON $t TO @member"),
    ("GRANT ALL ON $t TO @member", "REVOKE ALL ON $t FROM @member, @team, PUBLIC"),
    ("REVOKE ALL ON $t FROM @member, @team, PUBLIC", "GRANT SELECT (label) ON $t TO @member"),
    ("", "GRANT USAGE ON SCHEMA payroll TO @staff"),
    ("GRANT SELECT ON salaries TO @member", "REVOKE USAGE ON SCHEMA payroll FROM @member"),
    (
        "ALTER TABLE $t DISABLE ROW LEVEL SECURITY; REVOKE ALL ON $t FROM @member, @team, PUBLIC; \
         GRANT SELECT (label) ON $t TO @member; GRANT USAGE ON SCHEMA payroll TO @member",
        "ALTER TABLE $t ENABLE ROW LEVEL SECURITY; CREATE POLICY late ON $t USING (label = 'one')",
    ),
];

/// One of the two databases. `trial` connects as the owner of the tables.
struct Side {
    trial: Trial,
    /// A superuser's session, which has the search path of the app.
    app: Session,
}

struct Pair {
    seed: u64,
    shape: Shape,
    /// What `@` stands for in the names of roles.
    prefix: String,
    tables: Side,
    views: Side,
    /// The new ids of two users.
    ids: [i64; 2],
}

impl Side {
    async fn new(shape: &Shape, prefix: &str) -> Self {
        let mut database = Database::new(Engine::Postgres).await;
        let mut app = database.session().await;
        let name = database.address.rsplit_once('/').unwrap().1;
        run(&mut app, &format!("ALTER DATABASE {name} OWNER TO {prefix}app; {PROBE}")).await;
        let (_, server) = database.address.split_once('@').unwrap();
        database.address = format!("postgres://{prefix}app@{server}");
        let mut trial = Trial::within(database, &shape.sql.join("; ").replace('@', prefix)).await;
        trial.wish = Wish::new("users", flakes());
        trial.run("SET search_path = public, sales, payroll").await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::Verified).await;
        Self { trial, app }
    }

    async fn migration(&self) -> Migration {
        open(&self.trial, accepting(&[])).await
    }

    /// Moves the policies to the new ids, and enters the last phase.
    async fn contract(&mut self, shape: &Shape) -> Migration {
        for table in shape.tables.iter().filter(|table| table.has_policy_on_ids) {
            let policy = policy_on("user_id_new");
            self.trial.run(&format!("ALTER POLICY few ON {} {policy}", table.name)).await;
        }
        let mut migration = self.migration().await;
        advance_to(&mut migration, Phase::Contracted).await;
        migration
    }

    async fn probe(&mut self, role: &str, statements: &[Statement]) -> Vec<String> {
        let list = serde_json::Value::from_iter(statements.iter().map(|(sql, _)| sql.as_str()));
        let query = "SELECT pg_temp.probe(?, sql) FROM json_array_elements_text(?::json) AS sql";
        let rows = self.app.rows(query, &[role.into(), list.to_string().into()]).await.unwrap();
        rows.iter().map(|row| row.text(0).unwrap()).collect()
    }
}

impl Pair {
    async fn new(seed: u64) -> Self {
        let (shape, prefix) = (Shape::new(seed), format!("r{}_{seed}_", std::process::id()));
        run(&mut server().await, &CREATE_ROLES.replace('@', &prefix)).await;
        let (mut tables, mut next) =
            tokio::join!(Side::new(&shape, &prefix), Side::new(&shape, &prefix));
        tables.contract(&shape).await.rename().await.unwrap();
        // Do what the warnings say about policies.
        for warning in create_views(&next.trial).await {
            if let Some(sql) = warning.split('`').find(|it| it.starts_with("ALTER POLICY")) {
                next.trial.run(sql).await;
            }
        }
        let one = tables.app.number("SELECT id FROM users WHERE label = 'one'", &[]).await.unwrap();
        let two = tables.app.number("SELECT id FROM users WHERE label = 'two'", &[]).await.unwrap();
        for (side, first) in [(&mut tables, ""), (&mut next, "next,")] {
            let settings = format!(
                "SET search_path = {first} public, sales, payroll; SET row_security = on; \
                 SET app.me = '{one}'; SET app.prefix = '{}'",
                one / 1_000_000_000
            );
            run(&mut side.app, &settings).await;
        }
        Self { seed, shape, prefix, tables, views: next, ids: [one, two] }
    }

    /// Runs the statements of these tables in both databases, as each role. No name stands for all tables.
    async fn compare(&mut self, tables: &[&str], when: &str) {
        let (mut differences, mut successes) = (BTreeSet::new(), 0);
        let tables =
            self.shape.tables.iter().filter(|it| tables.is_empty() || tables.contains(&it.name));
        let statements: Vec<_> = tables.flat_map(|it| it.statements(self.ids)).collect();
        for role in ROLES.map(|role| role.replace('@', &self.prefix)) {
            let locked = self.locked_tables(&role).await;
            let (on_tables, on_views) = tokio::join!(
                self.tables.probe(&role, &statements),
                self.views.probe(&role, &statements)
            );
            for (((sql, limit), expected), found) in statements.iter().zip(on_tables).zip(on_views)
            {
                let is_locked = sql.split(' ').any(|word| locked.iter().any(|it| it == word));
                let mut limits = limit.iter().chain(is_locked.then_some(&Limit::SOME_COLUMNS));
                let is_allowed = match found.strip_prefix("error ") {
                    Some(_) if expected.starts_with("error ") => true,
                    Some(error) => limits.any(|limit| limit.allows(&error[..5])),
                    None => found == expected,
                };
                successes += usize::from(!found.starts_with("error "));
                if !is_allowed {
                    differences
                        .insert(format!("{role}: {sql}\n  tables: {expected}\n  views:  {found}"));
                }
            }
        }
        let (seed, schema) = (self.seed, self.shape.sql.join(";\n"));
        let differences = Vec::from_iter(differences).join("\n");
        assert!(differences.is_empty(), "seed {seed}, {when}:\n{schema}\n{differences}");
        assert!(successes >= statements.len(), "seed {seed}, {when}: most statements fail in both");
    }

    /// Lists the tables with row security of which a role may read only some columns.
    async fn locked_tables(&mut self, role: &str) -> Vec<String> {
        let query = "SELECT relname::text FROM pg_class, CAST(?::text AS name) AS role \
            WHERE relrowsecurity AND NOT has_table_privilege(role, oid, 'SELECT') \
            AND has_any_column_privilege(role, oid, 'SELECT')";
        let rows = self.tables.app.rows(query, &[role.into()]).await.unwrap();
        rows.iter().map(|row| row.text(0).unwrap()).collect()
    }

    async fn alter(&mut self, table: &str, sql: &str) {
        let sql = sql.replace("$t", table).replace('@', &self.prefix);
        self.tables.trial.run(&sql).await;
        self.views.trial.run(&sql).await;
    }

    async fn refresh(&self) {
        views(&self.views.trial, &[]).await.unwrap();
    }

    /// Changes a table in both databases. The status and the last gate must notice, and a refresh
    /// must repair the views.
    async fn change(&mut self, number: usize, (first, change): (&str, &str)) {
        let table = match change.contains("$t") {
            true => self.shape.tables[number % self.shape.tables.len()].name,
            false => "salaries",
        };
        if !first.is_empty() {
            self.alter(table, first).await;
            self.refresh().await;
        }
        self.alter(table, change).await;
        let when = format!("seed {}, after {change} on {table}", self.seed);
        assert!(!views_check(&self.views.trial).await.open, "{when}");
        let refused = self.views.migration().await.advance().await.unwrap_err().to_string();
        assert!(refused.contains("(views)"), "{when}: {refused}");
        self.refresh().await;
        let check = views_check(&self.views.trial).await;
        assert!(check.open, "{when}: {check:?}");
        let Table { columns, .. } =
            self.shape.tables.iter_mut().find(|it| it.name == table).unwrap();
        let added =
            ["extra", "size", "kind", "remark"].into_iter().filter(|it| change.contains(it));
        columns.extend(added.map(|column| (column, "9")));
        self.compare(&[table], &when).await;
    }

    async fn drop_roles(mut self) {
        let roles = format!("{}, @team", ROLES.join(", ")).replace('@', &self.prefix);
        for side in [&mut self.tables, &mut self.views] {
            let sql = format!("REASSIGN OWNED BY {roles} TO CURRENT_USER; DROP OWNED BY {roles}");
            run(&mut side.app, &sql).await;
        }
        run(&mut self.tables.app, &format!("DROP ROLE {roles}")).await;
    }
}

/// Creates the views, and returns the warnings.
async fn create_views(trial: &Trial) -> Vec<String> {
    let Some(program) = std::env::var_os("IDGEN_TEST_VIEWS_BY") else {
        return views(trial, &["users"]).await.unwrap();
    };
    let arguments = ["migrate", "views", "users", "--database", &trial.database.address];
    let output = std::process::Command::new(program).args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stderr).unwrap().lines().map(String::from).collect()
}

async fn server() -> Session {
    Session::connect(&std::env::var("IDGEN_TEST_POSTGRES").unwrap()).await.unwrap()
}

/// Takes one schema from `verified` to the end. It makes every `stride`th change, beginning with one
/// that depends on the seed.
async fn views_give_what_the_tables_give(seed: u64, stride: usize) {
    let mut pair = Pair::new(seed).await;
    pair.compare(&[], "at verified").await;
    advance_to(&mut pair.views.migration().await, Phase::OldWritesStopped).await;
    let number = usize::try_from(seed).unwrap();
    for (i, change) in CHANGES.into_iter().enumerate().skip(number % stride).step_by(stride) {
        pair.change(number / stride + i / stride, change).await;
    }
    let mut migration = pair.views.contract(&pair.shape).await;
    if seed.is_multiple_of(2) {
        migration.rename().await.unwrap();
        migration.forget().await.unwrap();
    } else {
        drop(migration);
        pair.views.trial.run(super::FORGET_UNRENAMED).await;
    }
    pair.alter("orders", "ALTER TABLE $t ADD last int DEFAULT 8").await;
    pair.refresh().await;
    pair.compare(&["users", "orders"], "after forget").await;
    pair.drop_roles().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
async fn postgres_prop_views_give_what_the_tables_give() {
    // This seed has every kind of column, and tables with and without policies.
    views_give_what_the_tables_give(5, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough migrate"]
async fn postgres_thorough_prop_views_give_what_the_tables_give() {
    for seed in 1..=8 {
        views_give_what_the_tables_give(seed, 1).await;
    }
}
