//! Tests that the commands destroy no file and no database that was named by mistake.

use std::fs;

use super::database::{Database, on_every_engine};
use crate::program::{self, Run};

const USERS: &str = "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (1)";

#[test]
fn an_output_replaces_only_a_file_of_its_kind() {
    let database = Database::with(USERS);
    let own_file = database.folder.path().join("app.db").display().to_string();
    let refusal = ["would overwrite"];
    database.assert_output(&format!("start users --to snowflake --svg {own_file}"), 2, &refusal);
    database.output("start users --to snowflake", 0);
    database.output("advance users --to verified", 0);
    database.assert_output(&format!("export users -o {own_file}"), 2, &refusal);
    let planned = program::process().args(["plan", "--rate", "10/s", "--html", &own_file]).run();
    assert!(planned.exits(2).text().contains("would overwrite"));
    assert_eq!(database.number("SELECT count(*) FROM users"), 1);

    // An earlier page is replaced under any name, but an earlier export may be the only copy of its pairs.
    let [pairs, page] = ["pairs.csv", "page"].map(|name| database.folder.path().join(name));
    for code in [0, 2] {
        database.output(&format!("export users -o {}", pairs.display()), code);
        program::process().args(["plan", "--rate", "10/s", "--html"]).arg(&page).run().exits(0);
    }
    assert_eq!(fs::read_to_string(pairs).unwrap().lines().count(), 2);

    #[cfg(unix)]
    {
        let link = database.folder.path().join("link.svg");
        std::os::unix::fs::symlink(&own_file, &link).unwrap();
        let plan = format!("plan users --to uuid-v7 --svg {}", link.display());
        database.assert_output(&plan, 2, &refusal);
    }
}

fn a_rehearsal_needs_the_name_of_an_unused_copy(new_database: fn() -> Database) {
    let [real, copy] = [(); 2].map(|()| new_database());
    real.run(USERS);
    copy.run(USERS);
    let rehearse = format!("rehearse users --to snowflake --on {}", copy.address);
    let (_, name) = copy.address.rsplit_once(['/', '\\']).unwrap();

    real.assert_output(&rehearse, 2, &[name, "--confirm"]);
    real.assert_output(&format!("{rehearse} --confirm other"), 2, &["and not other"]);

    let confirmed = format!("{rehearse} --confirm {name}");
    if copy.address.starts_with("sqlite") {
        copy.run("PRAGMA journal_mode = WAL");
    }
    let app = copy.client("users");
    real.assert_output(&confirmed, 1, &["has other clients"]);
    assert_eq!(copy.number("SELECT id FROM users"), 1);

    drop(app);
    let _app_on_real_database = real.client("users");
    real.output(&confirmed, 0);
    assert_ne!(copy.number("SELECT id FROM users"), 1);
}

on_every_engine!(a_rehearsal_needs_the_name_of_an_unused_copy);
