//! Tests that a migration keeps watching the text columns that it leaves alone.

use super::database::{Database, on_server};
use super::idgen;

const SCHEMA: &str = "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1), (2); \
    CREATE TABLE teams (id INT PRIMARY KEY); CREATE TABLE proof (holds INT NOT NULL); \
    CREATE TABLE notes (n INT PRIMARY KEY, owner_type VARCHAR(20), owner_id VARCHAR(40) NOT NULL); \
    INSERT INTO notes VALUES (1, 'User', '1'), (2, 'User', '9'), (3, 'Team', '2')";

const USERS: &str = "notes.owner_id:owner_type=User";
const ROLL_BACK: &str = "rollback users --to planned --yes";
const FINISH: &str =
    "advance users --to contracted --yes --quiet 0s --accept shadow --accept key-default";

/// A verified migration of `users`, beside the table `notes`.
struct Site {
    database: Database,
}

impl Site {
    fn new(database: Database, start_flags: &str) -> Self {
        database.run(SCHEMA);
        database.output(&format!("start users {start_flags}"), 0);
        database.output("advance users --to verified", 0);
        Self { database }
    }

    fn dismissed(database: Database, scheme: &str) -> Self {
        Self::new(database, &format!("--to {scheme} --dismiss notes.owner_id"))
    }

    /// Returns a user's new id, as text.
    fn new_id(&self, old_id: &str) -> String {
        let pairs = self.database.output("export users", 0);
        let new_id = pairs.lines().find_map(|line| line.strip_prefix(&format!("{old_id},")));
        new_id.unwrap().into()
    }

    fn add(&self, number: u32, owner_type: &str, owner_id: &str) {
        self.database
            .run(&format!("INSERT INTO notes VALUES ({number}, '{owner_type}', '{owner_id}')"));
    }

    /// Runs the SQL that `repair` prints, and returns the command's notes.
    fn repair(&self, arguments: &str) -> String {
        let arguments = Vec::from_iter(["repair", "users"].into_iter().chain(arguments.split(' ')));
        let ended = idgen(Some(&self.database.address), &arguments).exits(0);
        self.database.run(&ended.stdout);
        super::words(&ended.stderr)
    }

    /// Asserts the ids of the first notes. A violated NOT NULL fails the test.
    fn assert_owners(&self, ids: &[&str]) {
        for (number, id) in (1..).zip(ids) {
            self.database.run(&format!(
                "INSERT INTO proof SELECT (SELECT 1 FROM notes WHERE n = {number} AND owner_id = '{id}')"
            ));
        }
    }

    fn assert_phase(&self, phase: &str) {
        self.database.assert_output("status", 0, &[&format!("users {phase}")]);
    }
}

fn a_rollback_stops_at_new_ids_until_they_are_undone(new_database: fn() -> Database) {
    for scheme in ["snowflake", "uuid-v7"] {
        let site = Site::dismissed(new_database(), scheme);
        let database = &site.database;
        site.add(4, "User", &site.new_id("2").replace('-', "").to_uppercase());

        let command = format!("`idgen migrate repair users {USERS} --undo`");
        let parts = ["notes.owner_id holds new ids of users", &command, "(unlinked)"];
        let refusal = database.assert_output(ROLL_BACK, 1, &parts);
        assert!(!refusal.contains("advance to verified"), "{refusal}");
        site.assert_phase("verified");

        // A rollback that keeps the new ids does not search.
        database.output("rollback users --to expanded", 0);
        database.assert_output("rollback users --yes", 1, &["advance to verified first"]);
        let undo = format!("{USERS} --undo");
        database.assert_output(&format!("repair users {undo}"), 1, &["to verified first"]);

        database.output("advance users --to verified", 0);
        site.repair(&undo);
        database.output(ROLL_BACK, 0);
        site.assert_owners(&["1", "9", "2", "2"]);
    }
}

fn a_rollback_judges_each_type(new_database: fn() -> Database) {
    let site = Site::dismissed(new_database(), "snowflake");
    let database = &site.database;
    site.add(4, "Team", &site.new_id("1"));
    site.add(5, "User", "9000000000000000000");
    site.add(6, "Staff", &site.new_id("2"));

    let parts = ["whose owner_type is Staff", "notes.owner_id:owner_type=VALUE --undo"];
    let refusal = database.assert_output(ROLL_BACK, 1, &parts);
    assert_eq!(refusal.matches("holds new ids").count(), 1, "{refusal}");

    // Neither another table's id nor that of a deleted row stops the rollback.
    database.run("DELETE FROM notes WHERE n = 6");
    database.output(ROLL_BACK, 0);
}

fn only_the_rollback_itself_can_accept_new_ids(new_database: fn() -> Database) {
    let site = Site::new(new_database(), "--to snowflake --accept unlinked");
    let database = &site.database;
    database.run("CREATE TABLE log (subject TEXT)");
    database.output("advance users --dismiss log.subject", 0);
    database.run(&format!("INSERT INTO log VALUES ('{}'), (NULL), ('x')", site.new_id("1")));
    site.add(4, "User", &site.new_id("1"));

    database.assert_output(ROLL_BACK, 1, &["users log.subject --undo", USERS]);
    database.output(&format!("{ROLL_BACK} --accept unlinked"), 0);
    site.assert_phase("planned");
}

fn a_rollback_searches_beyond_the_first_rows(new_database: fn() -> Database) {
    for (scheme, start) in
        [("snowflake", "900000000000000"), ("uuid-v7", "7fff0000-0000-7000-8000-00000000")]
    {
        let site = Site::dismissed(new_database(), scheme);
        let database = &site.database;
        let of_deleted_rows = (1000..2500).map(|n| format!("({n}, 'User', '{start}{n}')"));
        let rows = Vec::from_iter(of_deleted_rows).join(", ");
        database.run(&format!("INSERT INTO notes VALUES {rows}"));

        site.add(2500, "User", &site.new_id("2"));
        database.assert_output(ROLL_BACK, 1, &["notes.owner_id holds new ids"]);
        database.run("DELETE FROM notes WHERE n = 2500");
        database.output(ROLL_BACK, 0);
    }
}

/// The old ids are UUIDs, which the key and the column spell differently.
fn old_uuids_are_no_new_ones(new_database: fn() -> Database) {
    let old_id = "7fff0000-0000-7000-8000-00000000000a";
    let database = new_database();
    database.run(&format!(
        "CREATE TABLE users (id VARCHAR(32) PRIMARY KEY); INSERT INTO users VALUES ('{}'); \
         CREATE TABLE log (subject TEXT); INSERT INTO log VALUES ('{old_id}')",
        old_id.replace('-', "")
    ));
    database.output("start users --to uuid-v7 --dismiss log.subject", 0);
    database.output("advance users --to verified", 0);
    let site = Site { database };
    assert_eq!(site.repair("log.subject --undo"), "");

    // The id of a deleted row can be either, so an undo only warns.
    let database = &site.database;
    let of_deleted_row = old_id.replace("0a", "0b");
    database.run(&format!("INSERT INTO log VALUES ('{of_deleted_row}')"));
    assert!(site.repair("log.subject --undo").contains(&of_deleted_row));

    database.output(ROLL_BACK, 0);
    database.assert_output(FINISH, 0, &["log.subject may still hold old ids"]);
    let parts = ["log.subject may still hold old ids", "the mapping is dropped"];
    database.assert_output("forget users --drop-mapping", 0, &parts);
}

/// From `swapped` on, the key of `admins` is its new column.
fn a_type_that_shares_the_key_is_no_other_table(new_database: fn() -> Database) {
    let database = new_database();
    database.run(&format!(
        "{SCHEMA}; CREATE TABLE admins (user_id INT PRIMARY KEY, FOREIGN KEY (user_id) REFERENCES users (id))"
    ));
    database.output("start users --to snowflake --dismiss notes.owner_id", 0);
    database.output("advance users --to swapped --accept shadow", 0);
    let site = Site { database };
    site.add(4, "Admin", "1");

    assert_eq!(site.repair("notes.owner_id:owner_type=Admin"), "");
    site.database.assert_output(ROLL_BACK, 1, &["owner_type=Admin --undo"]);
}

fn a_forgotten_repair_is_named_and_can_still_be_printed(new_database: fn() -> Database) {
    for scheme in ["snowflake", "uuid-v7"] {
        let site = Site::dismissed(new_database(), scheme);
        let database = &site.database;
        let new_id = site.new_id("1");

        let command = format!("`idgen migrate repair users {USERS}`");
        let parts = ["notes.owner_id may still hold old ids of users", &command];
        database.assert_output(FINISH, 0, &parts);
        database.output("rename users --yes", 0);
        database.assert_output("forget users", 0, &parts);

        // A later migration of the same name does not hide the plan.
        database.output("start teams --to snowflake --name users --accept unlinked", 0);
        database.output("forget users", 0);
        site.repair(USERS);
        site.assert_owners(&[&new_id, "9", "2"]);
        database.assert_output(&format!("repair users {USERS} --undo"), 2, &["keep the new ids"]);

        // Earlier releases stored no plan.
        let is_postgres = database.address.starts_with("postgres");
        let own = if is_postgres { "idgen_migrate." } else { "idgen_migrate_" };
        database.run(&format!("UPDATE {own}audit SET detail = '' WHERE event = 'forgotten'"));
        let repair = format!("repair users {USERS}");
        database.assert_output(&repair, 2, &["an earlier release", "lookup_users"]);
        database.run(&format!("DROP VIEW {own}lookup_users"));
        database.assert_output(&repair, 2, &["there is no migration"]);
    }
}

fn a_repaired_column_gets_no_warning(new_database: fn() -> Database) {
    let site = Site::dismissed(new_database(), "snowflake");
    assert_eq!(site.repair(USERS), "");

    for command in [FINISH, "forget users --drop-mapping"] {
        let output = site.database.output(command, 0);
        assert!(!output.contains("notes.owner_id"), "{output}");
    }
    site.database.assert_output(&format!("repair users {USERS}"), 2, &["there is no migration"]);
}

fn only_an_undo_takes_the_type_of_another_table(new_database: fn() -> Database) {
    let site = Site::dismissed(new_database(), "snowflake");
    let database = &site.database;
    database.run(
        "CREATE TABLE shop_team (id INT PRIMARY KEY); \
         CREATE TABLE types (id INT PRIMARY KEY, app_label VARCHAR(20), model VARCHAR(20)); \
         INSERT INTO types VALUES (7, 'shop', 'team'), (8, 'shop', 'user'); \
         CREATE TABLE log (content_type_id INT, object_id VARCHAR(40), \
             FOREIGN KEY (content_type_id) REFERENCES types (id)); \
         INSERT INTO log VALUES (7, '1'), (8, '1')",
    );
    let repair = "repair users log.object_id:content_type_id=7";
    database.assert_output(repair, 1, &["names the table shop_team", "such as '8'"]);

    database.run(&format!("INSERT INTO log VALUES (7, '{}')", site.new_id("1")));
    let notes = site.repair("log.object_id:content_type_id=7 --undo");
    assert!(notes.contains("names the table shop_team"), "{notes}");
    database.run("INSERT INTO proof SELECT CASE MAX(LENGTH(object_id)) WHEN 1 THEN 1 END FROM log");

    // One common word is only a suspicion, which neither refuses a repair nor hides its rows.
    database.run("CREATE TABLE hr_staff (id INT PRIMARY KEY)");
    site.add(4, "people.Staff", "1");
    let notes = site.repair("notes.owner_id:owner_type=people.Staff");
    assert!(notes.contains("resembles the table hr_staff"), "{notes}");
    database.assert_output(ROLL_BACK, 1, &["whose owner_type is people.Staff"]);
}

fn a_class_may_be_named_like_another_table(new_database: fn() -> Database) {
    // Either no other type stands for users, or the table has a prefix that the class lacks.
    for (table, renamed_rows) in [("customers", "1, 2"), ("stripe_customers", "1")] {
        let site = Site::dismissed(new_database(), "snowflake");
        site.database.run(&format!(
            "CREATE TABLE {table} (id INT PRIMARY KEY); \
             UPDATE notes SET owner_type = 'customer' WHERE n IN ({renamed_rows})"
        ));

        let notes = site.repair("notes.owner_id:owner_type=customer");
        assert!(notes.contains(&format!("resembles the table {table}")), "{notes}");
        site.assert_owners(&[&site.new_id("1"), "9", "2"]);
        site.database.assert_output(ROLL_BACK, 1, &["whose owner_type is customer"]);
    }
}

fn a_second_class_of_the_migrated_table_is_repaired(new_database: fn() -> Database) {
    let site = Site::dismissed(new_database(), "snowflake");
    site.database.run("CREATE TABLE admins (id INT PRIMARY KEY)");
    site.add(4, "Admin", "2");

    let notes = site.repair("notes.owner_id:owner_type=Admin");
    assert!(notes.contains("resembles the table admins"), "{notes}");
    site.assert_owners(&["1", "9", "2", &site.new_id("2")]);
}

fn equal_ids_of_another_table_stop_no_rollback(new_database: fn() -> Database) {
    let finish = FINISH.replace("users", "spring");
    for commands in [&["advance spring --to verified"][..], &[&finish, "forget spring"]] {
        let database = new_database();
        database.run(
            "CREATE TABLE teams (id INT PRIMARY KEY, created_at TIMESTAMP NOT NULL); \
             CREATE TABLE users (id INT PRIMARY KEY, created_at TIMESTAMP NOT NULL); \
             INSERT INTO users VALUES (1, '2024-01-01 00:00:00'), (2, '2024-02-02 00:00:00'); \
             INSERT INTO teams SELECT * FROM users WHERE id = 1",
        );
        database.output("start teams --to snowflake --name spring", 0);
        for command in commands {
            database.output(command, 0);
        }

        database.run(
            "CREATE TABLE invoices (payer VARCHAR(40)); CREATE TABLE sessions (user_id VARCHAR(40)); \
             CREATE TABLE notes (owner_type VARCHAR(20), owner_id VARCHAR(40))",
        );
        let dismissed =
            "--dismiss invoices.payer --dismiss sessions.user_id --dismiss notes.owner_id";
        database.output(&format!("start users --to snowflake {dismissed}"), 0);
        database.output("advance users --to verified", 0);

        let site = Site { database };
        let (shared, own) = (site.new_id("1"), site.new_id("2"));
        let database = &site.database;
        database.run(&format!(
            "INSERT INTO invoices VALUES ('{shared}'), ('{own}'); \
             INSERT INTO sessions VALUES ('{shared}'); \
             INSERT INTO notes VALUES ('Organisation', '{shared}')"
        ));
        let parts = ["invoices.payer holds new ids", "sessions.user_id holds new ids"];
        database.assert_output(ROLL_BACK, 1, &parts);

        database.run(&format!("DELETE FROM invoices WHERE payer = '{own}'; DELETE FROM sessions"));
        let parts =
            ["payer holds ids that users and teams", "owner_id holds ids that users and teams"];
        database.assert_output(ROLL_BACK, 0, &parts);
    }
}

fn ids_of_deleted_rows_stay_without_a_spare(new_database: fn() -> Database) {
    for (scheme, changes_form) in [("snowflake", false), ("uuid-v7", true)] {
        let site = Site::dismissed(new_database(), scheme);
        let new_id = site.new_id("1");
        for _ in 0..2 {
            let notes = site.repair(USERS);
            assert_eq!(notes.contains("such as 9, although"), changes_form, "{notes}");
            site.assert_owners(&[&new_id, "9", "2"]);
        }

        site.database.run("DELETE FROM users WHERE id = 1");
        let undo = format!("repair users {USERS} --undo");
        site.database.assert_output(&undo, 1, &["new ids of deleted rows", &new_id, "--spare"]);
    }
}

macro_rules! on_every_engine {
    ($($check:ident),+) => {
        $(mod $check {
            use super::{Database, on_server};

            #[test]
            #[ignore = "needs a PostgreSQL: scripts/test migrate"]
            fn postgres() {
                super::$check(|| on_server("IDGEN_TEST_POSTGRES"));
            }

            #[test]
            #[ignore = "needs a MariaDB: scripts/test migrate"]
            fn mariadb() {
                super::$check(|| on_server("IDGEN_TEST_MYSQL"));
            }

            #[test]
            fn sqlite() {
                super::$check(|| Database::with("SELECT 1"));
            }
        })+
    };
}

on_every_engine!(
    a_rollback_stops_at_new_ids_until_they_are_undone,
    a_rollback_judges_each_type,
    only_the_rollback_itself_can_accept_new_ids,
    a_rollback_searches_beyond_the_first_rows,
    old_uuids_are_no_new_ones,
    a_type_that_shares_the_key_is_no_other_table,
    a_forgotten_repair_is_named_and_can_still_be_printed,
    a_repaired_column_gets_no_warning,
    only_an_undo_takes_the_type_of_another_table,
    a_class_may_be_named_like_another_table,
    a_second_class_of_the_migrated_table_is_repaired,
    equal_ids_of_another_table_stop_no_rollback,
    ids_of_deleted_rows_stay_without_a_spare
);

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_column_that_cannot_be_read_stops_no_rollback() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    let name = database.address.rsplit_once('/').unwrap().1.to_owned();
    database.run(&format!(
        "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; CREATE TABLE log (subject TEXT)"
    ));
    let server = database.address.split_once('@').unwrap().1;
    let owner = Database { address: format!("postgres://{name}@{server}"), ..database };

    let site = Site::new(owner, "--to snowflake --dismiss notes.owner_id --dismiss log.subject");
    site.database.assert_output(ROLL_BACK, 0, &["log.subject could not be searched"]);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_repair_needs_no_privilege_for_its_checks() {
    let admin = on_server("IDGEN_TEST_POSTGRES");
    let name = admin.address.rsplit_once('/').unwrap().1.to_owned();
    admin.run(&format!(
        "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; \
         CREATE TABLE django_content_type (id INT PRIMARY KEY, app_label TEXT, model TEXT); \
         CREATE TABLE log (content_type_id INT REFERENCES django_content_type, object_id TEXT); \
         GRANT SELECT, UPDATE ON log TO {name}; \
         REVOKE EXECUTE ON FUNCTION pg_postmaster_start_time FROM PUBLIC"
    ));
    let server = admin.address.split_once('@').unwrap().1;
    let owner = Database { address: format!("postgres://{name}@{server}"), ..admin };

    let site = Site::new(owner, "--to snowflake --accept unlinked");
    let notes = site.repair("log.object_id:content_type_id=7");
    assert!(notes.contains("the type was not checked"), "{notes}");
}
