//! Dumps a database as text, so that a test can compare it with an earlier state.

use std::process::Command;

use idgen_migrate::session::{Engine, Session, Value};

use crate::server::Database;

/// The schema without the migration's own objects.
pub(crate) async fn schema(database: &Database) -> String {
    let mut session = database.session().await;
    match database.engine {
        Engine::Postgres => {
            let dump = Command::new("pg_dump")
                .args([
                    "--schema-only",
                    "--no-owner",
                    "-N",
                    "idgen_migrate",
                    "-d",
                    &database.address,
                ])
                .output()
                .expect("pg_dump is there: Debian's postgresql-client");
            assert!(dump.status.success(), "{}", String::from_utf8_lossy(&dump.stderr));
            let text = String::from_utf8(dump.stdout).unwrap();
            // Newer versions of pg_dump add lines such as `\restrict KEY`, with a random key.
            // Remove them, or no two dumps would be equal.
            text.lines().filter(|line| !line.starts_with("\\")).collect::<Vec<_>>().join("\n")
        }
        Engine::MariaDb => {
            let tables = "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() \
                AND table_name NOT LIKE 'idgen\\_migrate\\_%'";
            let mut text = String::new();
            for table in rows(&mut session, tables).await {
                let row =
                    session.row(&format!("SHOW CREATE TABLE {table}"), &[]).await.unwrap().unwrap();
                let shown = row.text(1).unwrap();
                // Remove the next AUTO_INCREMENT value, which depends on the data and not on the
                // schema.
                text += &without_count(&shown);
                text += "\n";
            }
            let triggers = "SELECT trigger_name, action_statement FROM information_schema.triggers \
                WHERE event_object_schema = DATABASE()";
            text + &rows(&mut session, triggers).await.join("\n")
        }
        Engine::Sqlite => {
            // A swap may create `sqlite_sequence`, which cannot be dropped.
            let made = "SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL AND name <> 'sqlite_sequence' AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\'";
            // When SQLite renames a table, it puts quotes around the name in the stored SQL. Remove
            // all quotes, so that a renamed table still compares equal.
            let made = rows(&mut session, made).await.join("\n").replace(['"', '\n'], " ");
            let words = made.split_whitespace().collect::<Vec<_>>().join(" ");
            let version = session.number("PRAGMA user_version", &[]).await.unwrap();
            let sound = rows(&mut session, "PRAGMA integrity_check").await;
            format!("{}; {version} {sound:?}", words.replace(" (", "("))
        }
    }
}

/// A table's definition without its next AUTO_INCREMENT value.
fn without_count(shown: &str) -> String {
    match shown.split_once(" AUTO_INCREMENT=") {
        Some((before, count)) => {
            before.to_owned() + count.trim_start_matches(|c: char| c.is_ascii_digit())
        }
        None => shown.to_owned(),
    }
}

/// The schema with the migration's own triggers and their functions.
pub(crate) async fn schema_with_triggers(database: &Database) -> String {
    let mut session = database.session().await;
    let own = match database.engine {
        // Ignore the migration's functions named `..._settle`. A rollback leaves them behind, which
        // is harmless because no trigger calls them any more.
        Engine::Postgres => {
            "SELECT p.proname, p.prosrc FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace \
             WHERE n.nspname = 'idgen_migrate' AND p.proname NOT LIKE '%settle'"
        }
        Engine::MariaDb => {
            "SELECT trigger_name, event_object_table, action_statement FROM information_schema.triggers \
             WHERE event_object_schema = DATABASE()"
        }
        Engine::Sqlite => {
            "SELECT name, replace(sql, '\"', '') FROM sqlite_schema WHERE type = 'trigger'"
        }
    };
    let own = rows(&mut session, own).await.join("\n");
    // MariaDB lists indexes in the order of their creation, which a rollback may change. So sort
    // the lines.
    let schema = schema(database).await;
    let mut lines: Vec<_> = schema.lines().map(|line| line.trim_end_matches(',')).collect();
    if database.engine == Engine::MariaDb {
        lines.sort_unstable();
    }
    without_fence(&format!("{}\n{own}", lines.join("\n")))
}

/// Replaces the fence in a dump with `#`, so that dumps can be compared.
///
/// The fence is the first tick that apps may use for new ids. The migration chooses it anew each
/// time it creates the new columns. In a dump it appears as a long number, or as a UUID with or
/// without hyphens.
fn without_fence(text: &str) -> String {
    let is_uuid = |text: &str| {
        matches!(text.len(), 32 | 36) && text.bytes().all(|c| c == b'-' || c.is_ascii_hexdigit())
    };
    let texts = text.split('\'').map(|text| if is_uuid(text) { "#" } else { text });
    let text = texts.collect::<Vec<_>>().join("'");
    let mut words = Vec::new();
    for word in text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_') {
        let long = word.len() > 11 && word.bytes().all(|byte| byte.is_ascii_digit());
        words.push(if long { "#" } else { word });
    }
    words.join(" ")
}

/// The rows of a query as sorted text.
pub(crate) async fn rows(session: &mut Session, query: &str) -> Vec<String> {
    let mut rows: Vec<_> = session
        .rows(query, &[])
        .await
        .unwrap()
        .into_iter()
        .map(|row| {
            let fields = row.0.into_iter().map(|value| match value {
                Value::Null => "-".into(),
                Value::Integer(number) => number.to_string(),
                Value::Text(text) => text,
            });
            fields.collect::<Vec<_>>().join("|")
        })
        .collect();
    rows.sort_unstable();
    rows
}

/// The contents of all tables, with both old and new ids.
pub(crate) async fn contents(session: &mut Session) -> Vec<String> {
    ids_and_more(session, true).await
}

/// The contents of all tables after the old ids were dropped.
pub(crate) async fn contracted(session: &mut Session) -> Vec<String> {
    ids_and_more(session, false).await
}

/// The sorted contents of the tables without the new ids.
pub(crate) async fn old(session: &mut Session) -> Vec<String> {
    let mut all = Vec::new();
    for (table, ids, more) in TABLES {
        let ids = ids.iter().map(|id| as_text(session.engine(), id));
        let columns = format!("{}{more}", ids.collect::<Vec<_>>().join(", "));
        let mut found = rows(session, &format!("SELECT '{table}', {columns} FROM {table}")).await;
        all.append(&mut found);
    }
    all.sort_unstable();
    all
}

/// For each table of the shop: its name, its columns of ids, and SQL that lists its other columns.
const TABLES: [(&str, &[&str], &str); 4] = [
    ("customers", &["id", "referred_by"], ", name"),
    ("orders", &["customer_id"], ", number"),
    ("order_lines", &["customer_id", "gift_for"], ", number, line"),
    ("shipments", &["customer_id"], ", number, line"),
];

async fn ids_and_more(session: &mut Session, both: bool) -> Vec<String> {
    let mut all = Vec::new();
    for (table, ids, more) in TABLES {
        let new = ids.iter().map(|id| format!("{id}_new"));
        let old = ids.iter().filter(|_| both).map(|id| (*id).to_owned());
        let columns = new.chain(old).map(|column| as_text(session.engine(), &column));
        let columns = columns.collect::<Vec<_>>().join(", ");
        all.extend(rows(session, &format!("SELECT {columns}{more} FROM {table}")).await);
    }
    all
}

/// A column of ids as text, whatever its type is.
fn as_text(engine: Engine, column: &str) -> String {
    match engine {
        Engine::Postgres => format!("{column}::text"),
        Engine::MariaDb => format!("hex({column})"),
        Engine::Sqlite => format!("quote({column})"),
    }
}
