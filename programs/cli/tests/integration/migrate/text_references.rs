//! Tests that a migration keeps watching the text columns that it leaves alone.

use super::database::{Database, FINISH, on_every_engine, on_server};
use super::idgen;

const SCHEMA: &str = "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1), (2); \
    CREATE TABLE teams (id INT PRIMARY KEY); CREATE TABLE proof (holds INT NOT NULL); \
    CREATE TABLE notes (n INT PRIMARY KEY, owner_type VARCHAR(20), owner_id VARCHAR(40) NOT NULL); \
    INSERT INTO notes VALUES (1, 'User', '1'), (2, 'User', '9'), (3, 'Team', '2')";

const USERS: &str = "notes.owner_id:owner_type=User";
const ROLL_BACK: &str = "rollback users --to planned --yes";

/// A verified migration of `users`, beside the table `notes`.
struct Site {
    database: Database,
}

impl Site {
    fn new(database: Database, start_flags: &str) -> Self {
        database.run(SCHEMA);
        database.start(&format!("users {start_flags} --dismiss notes.n"));
        database.output("advance users --to verified", 0);
        Self { database }
    }

    fn declared(database: Database, scheme: &str) -> Self {
        Self::new(database, &format!("--to {scheme} --text-reference {USERS}"))
    }

    /// Returns a user's new id, as text.
    fn new_id(&self, old_id: &str) -> String {
        self.database.pairs("users")[old_id].clone()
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
        let site = Site::declared(new_database(), scheme);
        let database = &site.database;
        site.add(4, "User", &site.new_id("2").replace('-', "").to_uppercase());

        let command = format!("`idgen migrate repair users {USERS} --undo`");
        let parts = ["=User holds new ids of users", &command, "(unlinked)"];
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

fn a_rollback_searches_exactly_the_declared_types(new_database: fn() -> Database) {
    let site = Site::declared(new_database(), "snowflake");
    let database = &site.database;
    site.add(4, "Team", &site.new_id("1"));
    site.add(5, "User", "9000000000000000000");
    site.add(6, "Staff", &site.new_id("2"));

    let staff = "notes.owner_id:owner_type=Staff";
    let declared = format!("{ROLL_BACK} --text-reference {staff}");
    let refusal = database.assert_output(&declared, 1, &[&format!("{staff} --undo")]);
    assert_eq!(refusal.matches("holds new ids").count(), 1, "{refusal}");

    // Neither another table's id nor that of a deleted row stops the rollback.
    database.output(&format!("{ROLL_BACK} --dismiss {staff}"), 0);
}

fn only_the_rollback_itself_can_accept_new_ids(new_database: fn() -> Database) {
    let site = Site::new(new_database(), "--to snowflake --accept unlinked");
    site.add(4, "User", &site.new_id("1"));

    site.database.assert_output(ROLL_BACK, 1, &["notes.owner_id holds new ids"]);
    site.database.output(&format!("{ROLL_BACK} --accept unlinked"), 0);
    site.assert_phase("planned");
}

/// Earlier releases dismissed text references too.
fn a_column_that_an_earlier_release_dismissed_is_undecided(new_database: fn() -> Database) {
    let site = Site::new(new_database(), "--to snowflake --dismiss notes.owner_id");
    let database = &site.database;
    store_as_earlier_release(database);
    site.add(4, "User", &site.new_id("2"));
    database.assert_output(ROLL_BACK, 1, &["notes.owner_id holds new ids", "--text-reference"]);

    let refusal = database.assert_output(FINISH, 1, &["notes.owner_id still holds old ids"]);
    assert!(!refusal.contains("repair users"), "{refusal}");
    site.repair(&format!("{USERS} --declare"));
    database.assert_output(
        FINISH,
        1,
        &["in rows of its other types", "`--dismiss notes.owner_id`"],
    );
    database.output(&format!("{FINISH} --dismiss notes.owner_id"), 0);
}

fn a_type_that_an_earlier_release_dismissed_is_undecided_alone(new_database: fn() -> Database) {
    let site = Site::new(new_database(), &format!("--to snowflake --dismiss {USERS}"));
    let database = &site.database;
    store_as_earlier_release(database);

    // That release's rollback searched every type.
    site.add(4, "Staff", &site.new_id("2"));
    database.assert_output(ROLL_BACK, 1, &["in rows of its other types, holds new ids"]);
    database.run("DELETE FROM notes WHERE n = 4");

    // The team's id 2 is a user's too, but needs no declaration.
    database.assert_output(FINISH, 1, &[&format!("{USERS} still holds old ids")]);
    site.repair(&format!("{USERS} --declare"));
    database.output(FINISH, 0);
    database.output("forget users --drop-mapping --yes", 0);
}

fn a_rollback_names_each_type_that_holds_new_ids(new_database: fn() -> Database) {
    let types = ["User", "Guest", "Staff", "Admin"];
    let flags = types.map(|name| format!("--text-reference notes.owner_id:owner_type={name}"));
    let site = Site::new(new_database(), &format!("--to snowflake {}", flags.join(" ")));
    site.add(4, "Guest", &site.new_id("1"));
    site.add(5, "Staff", "9000000000000000000");
    site.add(6, "Admin", &site.new_id("1"));

    let parts = ["=Guest holds new ids", "=Admin holds new ids"];
    let refusal = site.database.assert_output(ROLL_BACK, 1, &parts);
    assert_eq!(refusal.matches("holds new ids").count(), 2, "{refusal}");
}

/// Turns each declaration into the dismissal that earlier releases stored.
fn store_as_earlier_release(database: &Database) {
    database.run(&format!(
        "UPDATE {}state SET plan = replace(plan, 'property role ', 'property dismissed ')",
        own_prefix(database)
    ));
}

fn own_prefix(database: &Database) -> &'static str {
    if database.address.starts_with("postgres") { "idgen_migrate." } else { "idgen_migrate_" }
}

fn a_rollback_searches_beyond_the_first_rows(new_database: fn() -> Database) {
    for (scheme, start) in
        [("snowflake", "900000000000000"), ("uuid-v7", "7fff0000-0000-7000-8000-00000000")]
    {
        let site = Site::declared(new_database(), scheme);
        let database = &site.database;
        let of_deleted_rows = (1000..2500).map(|n| format!("({n}, 'User', '{start}{n}')"));
        let rows = Vec::from_iter(of_deleted_rows).join(", ");
        database.run(&format!("INSERT INTO notes VALUES {rows}"));

        site.add(2500, "User", &site.new_id("2"));
        database.assert_output(ROLL_BACK, 1, &["=User holds new ids"]);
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
    database.output("start users --to uuid-v7 --text-reference log.subject", 0);
    database.output("advance users --to verified", 0);
    let site = Site { database };
    assert_eq!(site.repair("log.subject --undo"), "");

    site.database.output(ROLL_BACK, 0);
    site.database.assert_output(FINISH, 1, &["log.subject still holds old ids"]);
}

fn old_ids_close_the_last_gate_and_keep_the_mapping(new_database: fn() -> Database) {
    for scheme in ["snowflake", "uuid-v7"] {
        let site = Site::declared(new_database(), scheme);
        let database = &site.database;
        let command = format!("`idgen migrate repair users {USERS}`");
        let parts = ["still holds old ids of users", &command];
        database.assert_output(FINISH, 1, &parts);

        // The id 9 of a deleted user does not count.
        site.repair(USERS);
        database.output(FINISH, 0);

        let drop_mapping = "forget users --drop-mapping --yes";
        site.add(4, "User", "2");
        database.assert_output(drop_mapping, 1, &parts);
        site.repair(USERS);
        database.output(drop_mapping, 0);
        database.assert_output(&format!("repair users {USERS}"), 2, &["there is no migration"]);
    }
}

fn a_repair_takes_only_what_is_declared(new_database: fn() -> Database) {
    let site = Site::declared(new_database(), "snowflake");
    let database = &site.database;
    database.run("CREATE TABLE homes (number VARCHAR(40)); INSERT INTO homes VALUES ('2')");
    site.add(4, "Document", "1");
    let documents = "notes.owner_id:owner_type=Document";

    site.repair(USERS);
    let finish = format!("{FINISH} --dismiss homes.number --dismiss {documents}");
    let output = super::words(&database.output(&finish, 0));
    assert!(!output.contains("migrate repair"), "{output}");
    for column in ["homes.number", documents, "notes.owner_id"] {
        database.assert_output(&format!("repair users {column}"), 1, &["is not declared"]);
    }
    site.assert_owners(&[&site.new_id("1"), "9", "2", "1"]);
}

fn a_text_reference_can_be_declared_after_forget(new_database: fn() -> Database) {
    let site = Site::new(new_database(), "--to snowflake --keep-old-ids notes.owner_id");
    let database = &site.database;
    let new_id = site.new_id("1");
    database.output(FINISH, 0);
    database.output("rename users --yes", 0);
    let notes = database.assert_output("forget users", 0, &["notes.owner_id keeps its old ids"]);
    assert!(!notes.contains("--withdraw"), "{notes}");

    // A later migration of the same name does not hide the plan.
    let answers = "--accept unlinked --accept lookup --accept shared-ids";
    database.start(&format!("teams --to snowflake --name users {answers}"));
    database.output("forget users", 0);
    let repair = format!("repair users {USERS}");
    database.assert_output(&repair, 1, &["--declare"]);
    database.output(&format!("{repair} --declare"), 0);
    site.repair(USERS);
    site.assert_owners(&[&new_id, "9", "2"]);
    database.assert_output(&format!("{repair} --undo"), 2, &["keep the new ids"]);

    // Earlier releases stored no plan.
    let own = own_prefix(database);
    database.run(&format!("UPDATE {own}audit SET detail = '' WHERE event LIKE '%forgotten'"));
    database.assert_output(&repair, 2, &["its plan was not kept", "lookup_users"]);
    database.run(&format!("DROP VIEW {own}lookup_users"));
    database.assert_output(&repair, 2, &["there is no migration"]);
}

fn ids_of_deleted_rows_stay_without_a_spare(new_database: fn() -> Database) {
    for (scheme, changes_form) in [("snowflake", false), ("uuid-v7", true)] {
        let site = Site::declared(new_database(), scheme);
        let new_id = site.new_id("1");
        for _ in 0..2 {
            let notes = site.repair(USERS);
            assert_eq!(notes.contains("such as 9, although"), changes_form, "{notes}");
            site.assert_owners(&[&new_id, "9", "2"]);
        }

        site.database.run("DELETE FROM users WHERE id = 1");
        let notes = site.repair(&format!("{USERS} --undo"));
        assert_eq!(notes.contains(&new_id), changes_form, "{notes}");
    }
}

on_every_engine!(
    a_rollback_stops_at_new_ids_until_they_are_undone,
    a_rollback_searches_exactly_the_declared_types,
    only_the_rollback_itself_can_accept_new_ids,
    a_column_that_an_earlier_release_dismissed_is_undecided,
    a_type_that_an_earlier_release_dismissed_is_undecided_alone,
    a_rollback_names_each_type_that_holds_new_ids,
    a_rollback_searches_beyond_the_first_rows,
    old_uuids_are_no_new_ones,
    old_ids_close_the_last_gate_and_keep_the_mapping,
    a_repair_takes_only_what_is_declared,
    a_text_reference_can_be_declared_after_forget,
    ids_of_deleted_rows_stay_without_a_spare
);

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_column_that_cannot_be_read_fails_its_checks() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    let name = database.address.rsplit_once('/').unwrap().1.to_owned();
    database.run(&format!(
        "CREATE ROLE {name} LOGIN; ALTER DATABASE {name} OWNER TO {name}; CREATE TABLE log (subject TEXT)"
    ));
    let server = database.address.split_once('@').unwrap().1;
    let owner = Database { address: format!("postgres://{name}@{server}"), ..database };

    let site =
        Site::new(owner, "--to snowflake --dismiss notes.owner_id --text-reference log.subject");
    for command in [ROLL_BACK, FINISH] {
        site.database.assert_output(command, 1, &["log.subject could not be searched"]);
    }
}
