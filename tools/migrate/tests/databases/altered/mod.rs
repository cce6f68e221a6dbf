//! Tests that a migration keeps what the app changes in its schema meanwhile.
//!
//! The *original* is a database that gets the change first, and is migrated afterwards. A database
//! that gets the change during its migration must end with the same catalog and the same rows.

mod cases;
mod generated;
mod table;
mod unchanged;

use futures_util::{StreamExt, stream};
use idgen_core::clock::SystemClock;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Migration, Options, Phase};
use proptest::prelude::Rng;
use proptest::test_runner::{RngAlgorithm, TestRng};
use table::Change;

use crate::answered::survey_with;
use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// What still differs from the original, in the words of schema.md.
const REMAINING: [&str; 3] = [
    // `catalog` sorts its lines.
    "A column that the app adds during the migration comes before or after the new columns",
    // `Case::is_possible` leaves such changes out.
    "On PostgreSQL, the foreign keys on old ids no longer exist from `swapped` on",
    // The table has no such change.
    "The migration does not notice if you change the type of a new column",
];

/// A change, and the moment at which the app makes it.
#[derive(Clone, Copy, Debug)]
struct Case {
    change: Change,
    phase: Phase,
    /// What `~` stands for in the change.
    suffix: &'static str,
    widens: bool,
}

impl Case {
    fn all(engine: Engine) -> Vec<Self> {
        let moments = [
            (Phase::Backfilled, "", false),
            (Phase::Verified, "", false),
            (Phase::Verified, "_new", false),
            (Phase::Swapped, "", false),
            (Phase::Swapped, "_new", false),
            (Phase::Constrained, "", true),
        ];
        let each = table::changes(engine).flat_map(|change| {
            moments.map(|(phase, suffix, widens)| Self { change, phase, suffix, widens })
        });
        each.filter(Self::is_possible).collect()
    }

    fn is_possible(&self) -> bool {
        let Change { name, engine, sql, undo } = self.change;
        if self.widens {
            // `copied` tests the widenings on MariaDB, which compare whole tables.
            return engine == Engine::Postgres && !undo.is_empty();
        }
        if !self.suffix.is_empty() {
            return sql.contains('~') && engine != Engine::Sqlite;
        }
        let needs_original = ["defer", "rename", "drop"].map(|it| format!("{it} a foreign key"));
        !(engine == Engine::Postgres
            && self.phase == Phase::Swapped
            && (needs_original.iter().any(|it| it == name) || name == "add a second foreign key"))
    }

    async fn trial(&self) -> Trial {
        let target = if self.widens { Target::bigint() } else { flakes() };
        let engine = self.change.engine;
        Trial::of(engine, &table::schema(engine), "users", target).await
    }

    async fn original(&self) -> Vec<String> {
        let mut trial = self.trial().await;
        trial.run(&self.change.sql("")).await;
        let mut migration = begin(&trial, &["lost"]).await;
        advance_to(&mut migration, Phase::Contracted).await;
        let rows = end(&mut trial, migration).await;
        [catalog(&mut trial).await, rows].concat()
    }

    /// Makes the change during the migration, and does what each closed gate advises.
    async fn changed_meanwhile(&self) -> Result<Vec<String>, String> {
        let mut trial = self.trial().await;
        let mut migration = begin(&trial, &[]).await;
        advance_to(&mut migration, self.phase).await;
        trial.run(&self.change.sql(self.suffix)).await;
        let mut advised = None;
        while migration.phase() < Phase::Contracted {
            let reasons = match migration.advance().await {
                Ok(_) => continue,
                Err(Error::Gate { reasons, .. }) if advised.is_none() => reasons,
                Err(error) => return Err(format!("after {}: {error}", migration.phase())),
            };
            let advises_undo =
                ["undo it until", "create it again"].iter().any(|it| reasons.contains(it));
            if reasons.contains("migrate adopt") {
                advised = Some("adopt");
                migration.adopt(&Links::default()).await.map_err(|it| format!("adopt: {it}"))?;
            } else if reasons.contains("was added") && reasons.contains("plan again") && self.widens
            {
                // A column that gets its foreign key only afterwards would stay narrow.
                advised = Some("start again");
                back_to_planned(&mut migration).await;
                migration.forget().await.unwrap();
                migration = begin(&trial, &[]).await;
            } else if advises_undo && self.can_be_undone() {
                advised = Some("undo");
                trial.run(self.change.undo).await;
            } else if reasons.contains("would be lost") && reasons.contains("--accept schema") {
                advised = Some("accept");
                drop(migration);
                migration = reopen(&trial, accepting(&["schema"])).await;
            } else {
                return Err(format!("no way on: {reasons}"));
            }
        }
        let rows = end(&mut trial, migration).await;
        if advised == Some("undo") {
            trial.run(&self.change.sql("")).await;
        }
        Ok([catalog(&mut trial).await, rows].concat())
    }

    /// Where `adopt` works, it must be enough.
    fn can_be_undone(&self) -> bool {
        self.widens || self.change.engine == Engine::Sqlite
    }
}

/// Begins the migration. It declares `orders.user_id`, in case that column has lost its foreign key.
async fn begin(trial: &Trial, accepted: &[&str]) -> Migration {
    let links = Links::default().reference("orders.user_id");
    let mut session = trial.database.session().await;
    let plan = survey_with(&mut session, &trial.wish, &links, &SystemClock).await.unwrap();
    Migration::begin(&trial.database.address, &plan, accepting(accepted)).await.unwrap()
}

async fn reopen(trial: &Trial, options: Options) -> Migration {
    Migration::open(&trial.database.address, &trial.wish.table, options).await.unwrap()
}

/// Gives the columns their names back. Returns each reference with the old id of its user.
async fn end(trial: &mut Trial, mut migration: Migration) -> Vec<String> {
    let mapping = match migration.mapping().await.unwrap() {
        Some(mapping) => {
            migration.rename().await.unwrap();
            mapping
        }
        None => "(SELECT id AS old_id, id AS new_id FROM users)".into(),
    };
    let each = ["orders", "carts"].map(|table| {
        format!(
            "SELECT '{table}', t.id, m.old_id, u.n FROM {table} t \
             LEFT JOIN {mapping} m ON m.new_id = t.user_id LEFT JOIN users u ON u.id = t.user_id"
        )
    });
    rows(&mut trial.session, &each.join(" UNION ALL ")).await
}

/// Describes the schema in sorted lines.
async fn catalog(trial: &mut Trial) -> Vec<String> {
    if trial.database.engine != Engine::Sqlite {
        let schema = dump::schema(&trial.database).await;
        let mut lines: Vec<_> = schema.lines().map(|it| it.trim_end_matches(',').into()).collect();
        lines.sort();
        return lines;
    }
    // SQLite keeps the text of each statement, so ask for what the statements mean.
    let meaning = "WITH s AS (SELECT * FROM sqlite_schema WHERE name NOT LIKE 'idgen%') \
        SELECT s.name || ' ' || c.name || ' ' || c.\"notnull\" || c.pk || c.type || quote(c.dflt_value) \
        FROM s, pragma_table_xinfo(s.name) c \
        UNION ALL SELECT s.name || ' unique ' || c.name FROM s, pragma_index_list(s.name) i, pragma_index_info(i.name) c \
        WHERE i.origin = 'u' \
        UNION ALL SELECT s.name || ' ' || f.\"from\" || ' ' || f.on_delete FROM s, pragma_foreign_key_list(s.name) f \
        UNION ALL SELECT name || ' ' || (instr(sql, 'orders_buyer') > 0) FROM s WHERE type = 'table' \
        UNION ALL SELECT replace(sql, '\"', '') FROM s WHERE type <> 'table' AND sql IS NOT NULL";
    rows(&mut trial.session, meaning).await
}

/// Names the lines that only one of two lists has.
fn difference(found: &[String], expected: &[String]) -> String {
    let surplus = |these: &[String], others: &[String]| {
        let count = |all: &[String], line| all.iter().filter(|it| *it == line).count();
        let lines = these.iter().filter(|it| count(these, *it) > count(others, *it));
        lines.cloned().collect::<Vec<_>>()
    };
    format!("has {:?}, lacks {:?}", surplus(found, expected), surplus(expected, found))
}

/// Returns what is wrong in each of these cases, which have the same change and the same target.
async fn faults(cases: &[Case]) -> Vec<String> {
    let expected = cases[0].original().await;
    let mut faults = Vec::new();
    for case in cases {
        let fault = match case.changed_meanwhile().await {
            Ok(found) if found == expected => continue,
            Ok(found) => difference(&found, &expected),
            Err(error) => error,
        };
        let Case { change, phase, suffix, .. } = case;
        faults.push(format!("{}{suffix} at {phase}: {fault}", change.name));
    }
    faults
}

async fn assert_like_the_original(cases: &[Case]) {
    assert!(!cases.is_empty());
    let alike = cases.chunk_by(|a, b| (a.change.name, a.widens) == (b.change.name, b.widens));
    let faults = stream::iter(alike).map(faults).buffer_unordered(4).concat().await;
    assert!(faults.is_empty(), "{} of {} cases:\n{}", faults.len(), cases.len(), faults.join("\n"));
}

/// Runs the change that once deleted orders, and a seeded sample of the other cases.
async fn a_sample_of_changes_ends_like_the_original(engine: Engine) {
    let mut all = Case::all(engine);
    let first = all.iter().position(|it| it.change.name == "change a foreign key").unwrap();
    let mut sample = vec![all.remove(first + 1)];
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[97; 32]);
    for _ in 0..4 {
        sample.push(all.remove(random.next_u32() as usize % all.len()));
    }
    assert_like_the_original(&sample).await;
}

crate::every_engine!(a_sample_of_changes_ends_like_the_original);

#[test]
fn the_manual_lists_the_remaining_differences() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/migration/schema.md");
    let page = std::fs::read_to_string(page).unwrap();
    for difference in REMAINING {
        assert!(page.contains(difference), "{difference}");
    }
}

mod whole_table {
    use super::{Case, Engine, assert_like_the_original};

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs a PostgreSQL: scripts/test schemas"]
    async fn postgres_every_change_ends_like_the_original() {
        assert_like_the_original(&Case::all(Engine::Postgres)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs a MariaDB: scripts/test schemas"]
    async fn mariadb_every_change_ends_like_the_original() {
        assert_like_the_original(&Case::all(Engine::MariaDb)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow: scripts/test schemas"]
    async fn sqlite_every_change_ends_like_the_original() {
        assert_like_the_original(&Case::all(Engine::Sqlite)).await;
    }
}
