//! Tests the scripts that replace ids stored as text, and that restore them.

use std::collections::BTreeMap;

use idgen_migrate::plan::Role;
use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::every_engine;
use crate::overlap::{begin_at_epoch, old_table, snowflakes};
use crate::shop::flakes;
use crate::trial::Trial;

/// The type has a backslash, as Laravel's have.
const COLUMN: &str = "notes.owner_id:owner_type=App\\P";

const NOTES: &str = "CREATE TABLE notes (n INT PRIMARY KEY, owner_type VARCHAR(20), owner_id VARCHAR(255), \
    spare VARCHAR(190), UNIQUE (owner_type, owner_id))";

/// Three living rows, and a deleted one.
const UUIDS: [&str; 4] = [
    "01a28888-122b-41b8-b85c-61cd3cbb3210",
    "d9428888-122b-41b8-b85c-61cd3cbb3211",
    "12345678-1234-4234-9234-123456789012",
    "d9428888-122b-41b8-b85c-61cd3cbb32ff",
];

/// The kinds of old keys.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Key {
    Integer,
    /// The engine's type for UUIDs, or else bytes.
    Uuid,
    /// A UUID as 32 digits.
    Digits,
    Slug,
}

impl Key {
    /// Returns the old ids of three living rows and a deleted one, as an undo writes them.
    fn ids(self) -> [String; 4] {
        match self {
            Self::Integer => ["1", "2", "-3", "4"].map(String::from),
            Self::Uuid => UUIDS.map(String::from),
            Self::Digits => UUIDS.map(|uuid| uuid.replace('-', "")),
            Self::Slug => ["ada", "zoë", "12", "gone"].map(String::from),
        }
    }

    fn table(self, engine: Engine) -> String {
        let has_bytes = self == Self::Uuid && engine != Engine::Postgres;
        let sql_type = match (self, engine) {
            (Self::Integer, _) => "INT",
            (Self::Uuid, Engine::Postgres) => "uuid",
            (Self::Uuid, Engine::MariaDb) => "BINARY(16)",
            (Self::Uuid, Engine::Sqlite) => "BLOB",
            (Self::Digits | Self::Slug, _) => "VARCHAR(32)",
        };
        let rows = self.ids().map(|id| match has_bytes {
            true => format!("(x'{}')", id.replace('-', "")),
            false => format!("('{id}')"),
        });
        format!(
            "CREATE TABLE p (id {sql_type} NOT NULL PRIMARY KEY); INSERT INTO p VALUES {}",
            rows[..3].join(", ")
        )
    }
}

/// The value and the spare value of a note.
type Note = (Option<String>, Option<String>);

fn held(value: &str) -> Note {
    (Some(value.into()), None)
}

fn set_aside(value: &str) -> Note {
    (None, Some(value.into()))
}

async fn declare_and_repair(
    migration: &mut Migration,
    column: &str,
    spare: &str,
) -> Result<(String, Vec<String>), idgen_migrate::Error> {
    migration.declare(column, Role::TextReference).await?;
    migration.repair_script(column, Some(spare)).await
}

/// A verified migration of `p`, beside the table `notes`.
struct Site {
    trial: Trial,
    migration: Migration,
    new_ids: BTreeMap<String, String>,
}

impl Site {
    async fn new(engine: Engine, key: Key, target: Target, notes: &str) -> Self {
        let trial = Trial::of(engine, &key.table(engine), "p", target).await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::Verified).await;

        let mut new_ids = BTreeMap::new();
        let mut keep = |old, new| {
            new_ids.insert(old, new);
            Ok(())
        };
        migration.export(&mut keep).await.unwrap();

        let mut site = Self { trial, migration, new_ids };
        site.trial.run(notes).await;
        site
    }

    async fn add(&mut self, owner_type: &str, value: &str) {
        let number = self.trial.count("notes").await;
        let insert = format!("INSERT INTO notes (n, owner_type, owner_id) VALUES ({number}, ?, ?)");
        self.trial.session.execute(&insert, &[owner_type.into(), value.into()]).await.unwrap();
    }

    async fn notes(&mut self) -> Vec<Note> {
        let rows = self.trial.session.rows("SELECT owner_id, spare FROM notes ORDER BY n", &[]);
        rows.await.unwrap().iter().map(|row| (row.optional(0), row.optional(1))).collect()
    }

    async fn repair(&mut self) -> String {
        declare_and_repair(&mut self.migration, COLUMN, "spare").await.unwrap().0
    }

    async fn undo(&mut self) -> String {
        self.migration.declare(COLUMN, Role::TextReference).await.unwrap();
        self.migration.undo_repair_script(COLUMN, Some("spare")).await.unwrap().0
    }

    async fn assert_twice(&mut self, script: &str, expected: &[Note]) {
        for _ in 0..2 {
            self.trial.run(script).await;
            assert_eq!(self.notes().await, expected, "{script}");
        }
    }

    /// Runs a script that must fail, in a session of its own.
    async fn assert_fails(&mut self, script: &str) {
        let before = self.notes().await;
        self.trial.database.session().await.run(script).await.unwrap_err();
        assert_eq!(self.notes().await, before);
    }

    async fn assert_refused(&mut self, column: &str, spare: &str, expected: &str) {
        let error =
            declare_and_repair(&mut self.migration, column, spare).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

async fn repair_and_undo(engine: Engine, key: Key, target: Target) {
    let to_uuids = target.is_uuid();
    let mut site = Site::new(engine, key, target, NOTES).await;
    let [first, second, third, deleted] = key.ids();
    let [first_new, second_new, third_new] =
        [&first, &second, &third].map(|id| site.new_ids[id].clone());
    let respelled = match key {
        Key::Uuid => first.replace('-', "").to_uppercase(),
        Key::Digits => UUIDS[0].to_uppercase(),
        Key::Integer | Key::Slug => first.clone(),
    };
    // The next version has written this id, and then deleted its row.
    let deleted_new =
        if to_uuids { "7fff0000-0000-7000-8000-000000000000" } else { "9000000000000000000" };
    // A cast to a number would turn this into 1. Any string can be a slug, but not an empty one.
    let junk = if key == Key::Slug { "" } else { "01a2" };

    for value in [&respelled, &second, &third_new, &deleted, deleted_new, junk] {
        site.add("App\\P", value).await;
    }
    site.add("Group", &first).await;

    let script = site.repair().await;
    let mut expected = [
        held(&first_new),
        held(&second_new),
        held(&third_new),
        set_aside(&deleted),
        held(deleted_new),
        held(junk),
        held(&first),
    ];
    site.assert_twice(&script, &expected).await;

    let script = site.undo().await;
    expected[..4].clone_from_slice(&key.ids().map(|id| held(&id)));
    let can_be_old = key == Key::Slug || (to_uuids && key != Key::Integer);
    if !can_be_old {
        expected[4] = set_aside(deleted_new);
    }
    site.assert_twice(&script, &expected).await;
}

async fn every_kind_of_key_is_repaired_and_restored(engine: Engine) {
    for key in [Key::Integer, Key::Uuid, Key::Digits, Key::Slug] {
        for target in [flakes(), Target::uuid()] {
            repair_and_undo(engine, key, target).await;
        }
    }
}

async fn an_undo_writes_hyphens_for_django(engine: Engine) {
    let notes = format!("{NOTES}; CREATE TABLE django_content_type (id INT)");
    let mut site = Site::new(engine, Key::Digits, flakes(), &notes).await;
    site.add("App\\P", UUIDS[0]).await;

    let script = site.repair().await + &site.undo().await;
    site.assert_twice(&script, &[held(UUIDS[0])]).await;
}

async fn a_duplicate_changes_no_row_and_is_listed(engine: Engine) {
    // SQLite would delete one of the two rows.
    let notes = match engine {
        Engine::Sqlite => NOTES.replace("owner_id))", "owner_id) ON CONFLICT REPLACE)"),
        _ => NOTES.into(),
    };
    let mut site = Site::new(engine, Key::Integer, flakes(), &notes).await;
    let [first_new, second_new] = ["1", "2"].map(|id| site.new_ids[id].clone());
    for value in ["1", "4", "2", &second_new] {
        site.add("App\\P", value).await;
    }
    site.add("Group", &first_new).await;

    for script in [site.undo().await, site.repair().await] {
        site.assert_fails(&script).await;

        let query = script.lines().find_map(|line| line.strip_prefix("-- SELECT")).unwrap();
        let query = format!("SELECT n FROM (SELECT{}) q ORDER BY n", query.trim_end_matches(';'));
        let rows = site.trial.session.rows(&query, &[]).await.unwrap();
        assert_eq!(Vec::from_iter(rows.iter().map(|row| row.integer(0).unwrap())), [2, 3]);
    }

    site.trial.run("DELETE FROM notes WHERE n = 3").await;
    let script = site.repair().await;
    let expected = [held(&first_new), set_aside("4"), held(&second_new), held(&first_new)];
    site.assert_twice(&script, &expected).await;
}

async fn a_script_needs_its_lookup_and_outlives_the_migration(engine: Engine) {
    let mut site = Site::new(engine, Key::Integer, flakes(), NOTES).await;
    site.add("App\\P", "1").await;
    let script = site.repair().await;

    site.migration.roll_back().await.unwrap();
    site.assert_refused(COLUMN, "spare", "advance it to verified").await;
    site.assert_fails(&script).await;

    site.migration.declare(COLUMN, Role::OldIds).await.unwrap();
    advance_to(&mut site.migration, Phase::Contracted).await;
    site.migration.rename().await.unwrap();
    assert_eq!(site.repair().await, script);
    let error = site.migration.undo_repair_script(COLUMN, Some("spare")).await.unwrap_err();
    assert!(error.to_string().contains("keep the new ids"), "{error}");
    site.assert_twice(&script, &[held(&site.new_ids["1"].clone())]).await;
}

async fn an_undo_after_a_rollback_advises_no_advance(engine: Engine) {
    let mut site = Site::new(engine, Key::Integer, flakes(), NOTES).await;
    back_to_planned(&mut site.migration).await;

    let error = site.migration.undo_repair_script(COLUMN, Some("spare")).await.unwrap_err();
    assert!(error.to_string().contains("restore the column from a backup"), "{error}");
}

async fn a_value_in_the_spare_column_is_not_overwritten(engine: Engine) {
    let mut site = Site::new(engine, Key::Integer, flakes(), NOTES).await;
    site.add("App\\P", "4").await;
    site.trial.run("UPDATE notes SET spare = '5'").await;

    let script = site.repair().await + &site.undo().await;
    site.assert_twice(&script, &[(Some("4".into()), Some("5".into()))]).await;
}

async fn unsuitable_columns_are_refused(engine: Engine) {
    let notes = format!(
        "{NOTES}; CREATE TABLE log (fine TEXT, needed VARCHAR(40) NOT NULL, short VARCHAR(12), number BIGINT); \
         INSERT INTO notes (n, owner_type) VALUES (1, 'P'), (2, 'Q')"
    );
    let mut site = Site::new(engine, Key::Integer, flakes(), &notes).await;

    for (column, spare, expected) in [
        ("notes.owner_id", "spare", "write notes.owner_id:owner_type=VALUE"),
        ("notes.owner_id:kind=P", "spare", "notes has no column kind"),
        ("notes.owner_id:n=P", "spare", "n holds integers"),
        (COLUMN, "owner_type", "cannot be the spare column"),
        (COLUMN, "owner_id", "cannot be the spare column"),
        (COLUMN, "none", "notes has no column none"),
        ("log.none", "fine", "there is no column log.none"),
        ("log.needed", "fine", "log.needed is NOT NULL"),
        ("log.fine", "needed", "log.needed is NOT NULL"),
        ("log.number", "fine", "needs text columns"),
        ("p.id", "id_new", "is part of the migration"),
    ] {
        site.assert_refused(column, spare, expected).await;
    }

    // SQLite ignores the length of a type.
    if engine != Engine::Sqlite {
        site.assert_refused("log.short", "fine", "widen it to at least 19").await;
        site.assert_refused("log.fine", "short", "widen it to at least 20").await;
    }
}

async fn an_id_that_is_both_old_and_new_is_refused(engine: Engine) {
    let mut trial = old_table(engine, snowflakes(), 4_190_100).await;
    trial.run(NOTES).await;
    let mut migration = begin_at_epoch(&trial, &["overlap"]).await;
    advance_to(&mut migration, Phase::Verified).await;

    let error = declare_and_repair(&mut migration, COLUMN, "spare").await.unwrap_err().to_string();
    assert!(error.starts_with("4190") && error.contains("occurs twice"), "{error}");
}

async fn triggers_and_unknown_types_get_a_warning(engine: Engine) {
    let trigger = match engine {
        Engine::Postgres => {
            "CREATE TRIGGER audit BEFORE UPDATE OF owner_id ON notes FOR EACH ROW \
             EXECUTE FUNCTION suppress_redundant_updates_trigger()"
        }
        Engine::MariaDb => "CREATE TRIGGER audit AFTER UPDATE ON notes FOR EACH ROW SET @n = 1",
        Engine::Sqlite => "CREATE TRIGGER audit UPDATE OF owner_id ON notes BEGIN SELECT 1; END",
    };
    let mut site = Site::new(engine, Key::Integer, flakes(), &format!("{NOTES}; {trigger}")).await;

    let (_, warnings) = declare_and_repair(&mut site.migration, COLUMN, "spare").await.unwrap();
    let [unknown_type, trigger] = &warnings[..] else { panic!("{warnings:?}") };
    assert!(unknown_type.contains("no row of notes has the owner_type"), "{unknown_type}");
    assert!(trigger.contains("fires trigger audit of notes"), "{trigger}");
}

async fn names_and_types_stay_text(engine: Engine) {
    let quote = if engine == Engine::MariaDb { '`' } else { '"' };
    let name = "a';\nDROP TABLE p; --";
    let table = format!("{quote}{name}{quote}");
    let notes = format!(
        "{}; INSERT INTO {table} VALUES (1, 'x''\nDROP TABLE p; --x', '4', NULL)",
        NOTES.replace("notes", &table)
    );
    let mut site = Site::new(engine, Key::Integer, flakes(), &notes).await;

    let column = format!("{name}.owner_id:owner_type=x'\nDROP TABLE p; --x");
    let (script, _) = declare_and_repair(&mut site.migration, &column, "spare").await.unwrap();
    site.trial.run(&script).await;
    assert_eq!(site.trial.count(&format!("p, {table} WHERE spare = '4'")).await, 3);
}

every_engine!(
    schemas:
    every_kind_of_key_is_repaired_and_restored,
    an_undo_writes_hyphens_for_django,
    a_duplicate_changes_no_row_and_is_listed,
    a_script_needs_its_lookup_and_outlives_the_migration,
    an_undo_after_a_rollback_advises_no_advance,
    a_value_in_the_spare_column_is_not_overwritten,
    unsuitable_columns_are_refused,
    an_id_that_is_both_old_and_new_is_refused,
    triggers_and_unknown_types_get_a_warning,
    names_and_types_stay_text
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_policy_that_hides_rows_fails_the_script() {
    let mut site = Site::new(Engine::Postgres, Key::Integer, flakes(), NOTES).await;
    site.add("App\\P", "1").await;
    let script = site.repair().await;

    let role = site.trial.database.address.rsplit_once('/').unwrap().1.to_owned();
    let setup = format!(
        "CREATE ROLE {role}; GRANT USAGE ON SCHEMA idgen_migrate TO {role}; \
         GRANT ALL ON p, notes, idgen_migrate.lookup_p TO {role}; \
         ALTER TABLE p ENABLE ROW LEVEL SECURITY; CREATE POLICY hiding ON p USING (false)"
    );
    site.trial.run(&setup).await;
    // Our own sessions have this setting off.
    let script = format!("SET ROLE {role}; SET row_security = on; {script}");
    site.assert_fails(&script).await;

    site.trial.run("ALTER TABLE p DISABLE ROW LEVEL SECURITY").await;
    site.assert_twice(&script, &[held(&site.new_ids["1"].clone())]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_script_suits_any_collation_and_keeps_timestamps() {
    let notes = "CREATE TABLE notes (n INT PRIMARY KEY, owner_type VARCHAR(20) CHARACTER SET latin1, \
        owner_id LONGTEXT COLLATE utf8mb4_unicode_ci, spare VARCHAR(190) CHARACTER SET latin1, \
        updated_at DATETIME DEFAULT '2018-01-01' ON UPDATE CURRENT_TIMESTAMP) PARTITION BY HASH (n)";
    let mut site = Site::new(Engine::MariaDb, Key::Slug, flakes(), notes).await;
    let long = "x".repeat(5_000);
    for value in ["ADA", "noël", &long] {
        site.add("App\\P", value).await;
    }

    let modes = "SET sql_mode = 'NO_BACKSLASH_ESCAPES,STRICT_ALL_TABLES,ONLY_FULL_GROUP_BY';\n";
    let script = modes.to_owned() + &site.repair().await;
    let expected = [held(&site.new_ids["ada"]), set_aside("noël"), held(&long)];
    site.assert_twice(&script, &expected).await;
    let script = site.undo().await;
    site.assert_twice(&script, &[held("ada"), held("noël"), held(&long)]).await;
    assert_eq!(site.trial.count("notes WHERE updated_at = '2018-01-01'").await, 3);

    site.trial.run("CREATE TABLE log (id TEXT, spare TEXT) ENGINE = MyISAM").await;
    site.assert_refused("log.id", "spare", "has the engine MyISAM").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_script_finds_uuids_if_empty_strings_are_null() {
    let mut site = Site::new(Engine::MariaDb, Key::Uuid, flakes(), NOTES).await;
    site.add("App\\P", &UUIDS[0].replace('-', "")).await;

    // MySQL lacks this mode, and skips the comment.
    let script = "SET @unused = 0 /*M! , sql_mode = 'EMPTY_STRING_IS_NULL' */;\n".to_owned()
        + &site.repair().await;
    site.assert_twice(&script, &[held(&site.new_ids[UUIDS[0]].clone())]).await;
}
