//! A database with the app's tables, and the connection that sends the app's statements.

use std::process::Command;

use idgen_migrate::Phase;
use idgen_migrate::session::{Engine, Row};
use idgen_migrate::target::Target;

use super::forms::Form;
use crate::dump::rows;
use crate::trial::Trial;

/// The users that a form may change or delete.
pub(super) const CHANGING: [u64; 6] = [1, 2, 3, 4, 5, 6];

/// The users that stay from before the migration until its end.
pub(super) const STAYING: [u64; 3] = [7, 8, 9];

/// Returns the user whom forms change only in this phase. An earlier change of the creation time
/// would take the row away from the backfill.
pub(super) fn reserved_for(phase: Phase) -> u64 {
    10 + phase as u64
}

/// The columns with a foreign key to `users`.
const REFERENCES: [(&str, &str); 5] = [
    ("members", "user_id"),
    ("profiles", "user_id"),
    ("notes", "user_id"),
    ("orders", "user_id"),
    ("users", "boss_id"),
];

/// The numbers that replace the placeholders of a form.
#[derive(Clone, Copy, Debug)]
pub(super) struct Values {
    pub(super) changing: u64,
    pub(super) staying: u64,
    pub(super) reserved: u64,
    /// The first of two unused numbers.
    pub(super) unused: u64,
}

/// A statement's number of affected rows or its returned rows, or else its error.
pub(super) type Answer = Result<Vec<String>, String>;

pub(super) struct AppClient {
    pub(super) trial: Trial,
}

impl AppClient {
    pub(super) async fn new(engine: Engine, target: &Target, seed: u64) -> Self {
        let trial = Trial::of(engine, &schema(engine, target, seed), "users", target.clone()).await;
        let mut client = Self { trial };
        // In four seeds, each kind of key runs with and without `--created`.
        if matches!(seed % 4, 0 | 3) && *target != Target::bigint() {
            client.trial.wish.created = Some("moment".into());
        }

        for user in CHANGING.into_iter().chain(STAYING).chain(Phase::ALL.map(reserved_for)) {
            client.add_user(user).await;
        }
        let members = "INSERT INTO members (user_id, k) SELECT id, k FROM users";
        client.trial.run(&format!("{members} WHERE k >= {}", STAYING[0])).await;
        client
    }

    async fn add_user(&mut self, k: u64) {
        self.write("INSERT INTO users (k) VALUES (?)", &[k]).await;
        for table in ["orders", "notes"] {
            let sql =
                format!("INSERT INTO {table} (k, user_id) SELECT k, id FROM users WHERE k = ?");
            self.write(&sql, &[k]).await;
        }
    }

    /// Runs a prepared statement, which saves compiling the triggers each time.
    async fn write(&mut self, sql: &str, numbers: &[u64]) {
        let values = Vec::from_iter(numbers.iter().map(|number| number.cast_signed().into()));
        self.trial.session.execute(sql, &values).await.unwrap();
    }

    /// Replaces the rows that a form may have changed, so that a difference does not spread.
    pub(super) async fn reset(&mut self, Values { changing, unused, .. }: Values) {
        let tables = REFERENCES.map(|(table, _)| table).into_iter().chain(["settings"]);
        for table in tables {
            let sql = format!("DELETE FROM {table} WHERE k = ? OR k >= ?");
            self.write(&sql, &[changing, unused]).await;
        }
        self.add_user(changing).await;
    }

    pub(super) async fn send(&mut self, form: &Form, values: Values) -> Vec<Answer> {
        let mut replacements = vec![
            ("$m".to_owned(), values.unused.to_string()),
            ("$n".into(), (values.unused + 1).to_string()),
        ];
        for (name, k) in [('a', values.changing), ('b', values.staying), ('c', values.reserved)] {
            let id = self.rows(&format!("SELECT id FROM users WHERE k = {k}")).await.concat();
            replacements.extend([(format!("${name}"), k.to_string()), (format!("@{name}"), id)]);
        }

        let mut answers = Vec::new();
        for line in &form.lines {
            let mut line = (*line).to_owned();
            for (placeholder, value) in &replacements {
                line = line.replace(placeholder, value);
            }
            answers.push(self.answer(line.trim_start_matches("fails: ")).await);
        }
        answers
    }

    async fn answer(&mut self, line: &str) -> Answer {
        let session = &mut self.trial.session;
        let writes = ["INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH"];
        let answer = match line.split_once(": ") {
            Some(("shell", command)) => return self.shell(command),
            Some(("key", sql)) => match session.rows(sql, &[]).await {
                Ok(ids) => Ok(self.users_with(&ids).await),
                Err(error) => Err(error),
            },
            Some(("rows", sql)) => {
                let found = session.rows(sql, &[]).await;
                found.map(|found| found.iter().map(|row| format!("{row:?}")).collect())
            }
            _ if writes.iter().any(|verb| line.starts_with(verb)) => {
                session.execute(line, &[]).await.map(|count| vec![format!("{count} affected")])
            }
            _ => session.run(line).await.map(|()| Vec::new()),
        };

        let mut lines = answer.map_err(|error| error.to_string())?;
        lines.sort();
        Ok(lines)
    }

    /// Generated ids may differ between the databases, but must name the same users.
    async fn users_with(&mut self, ids: &[Row]) -> Vec<String> {
        let mut users = Vec::new();
        for id in ids {
            let id = id.optional(0).unwrap_or("NULL".into());
            let k = self.rows(&format!("SELECT k FROM users WHERE id = {id}")).await.concat();
            users.push(format!("user {k}"));
        }
        users
    }

    fn shell(&self, command: &str) -> Answer {
        let database = &self.trial.database;
        let address = &database.address;
        let [client, dump] = match database.engine {
            Engine::Postgres => ["psql -Xq -v ON_ERROR_STOP=1", "pg_dump --clean --if-exists"]
                .map(|program| format!("{program} -d '{address}'")),
            Engine::MariaDb => {
                let parts = Vec::from_iter(address["mysql://".len()..].split(['@', ':', '/']));
                let [user, host, port, name] = parts[..] else { panic!("{address}") };
                ["mariadb --no-defaults --local-infile", "mariadb-dump --no-defaults --routines"]
                    .map(|program| format!("{program} -u{user} -h{host} -P{port} {name}"))
            }
            Engine::Sqlite => {
                [format!("sqlite3 -bail '{}'", &address["sqlite:".len()..]), "client .dump".into()]
            }
        };

        let folder = tempfile::tempdir().unwrap();
        let script = format!("client() {{ {client} \"$@\"; }}; dump() {{ {dump}; }}; {command}");
        let output =
            Command::new("sh").args(["-c", &script]).current_dir(&folder).output().unwrap();
        match output.status.success() {
            true => Ok(Vec::new()),
            false => Err(String::from_utf8_lossy(&output.stderr).into()),
        }
    }

    /// Lists all rows, with the user that each refers to. `suffix` selects the old or the new ids.
    pub(super) async fn data(&mut self, suffix: &str) -> Vec<String> {
        let each = REFERENCES.map(|(table, column)| {
            let body = if matches!(table, "users" | "orders") { "t.body" } else { "''" };
            format!(
                "SELECT '{table}', t.k, {body}, CASE WHEN t.{column}{suffix} IS NULL THEN 0 ELSE u.k END \
                 FROM {table} t LEFT JOIN users u ON u.id{suffix} = t.{column}{suffix}"
            )
        });
        let settings = "SELECT 'settings', k, '', found FROM settings";
        self.rows(&format!("{} UNION ALL {settings}", each.join(" UNION ALL "))).await
    }

    async fn rows(&mut self, query: &str) -> Vec<String> {
        rows(&mut self.trial.session, query).await
    }
}

fn schema(engine: Engine, target: &Target, seed: u64) -> String {
    let key = match (engine, seed % 2) {
        (Engine::Postgres, 0) => "serial PRIMARY KEY",
        (Engine::Postgres, _) => "integer GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY",
        (Engine::MariaDb, _) => "INT AUTO_INCREMENT PRIMARY KEY",
        (Engine::Sqlite, 0) => "INTEGER PRIMARY KEY",
        (Engine::Sqlite, _) => "INTEGER PRIMARY KEY AUTOINCREMENT",
    };
    let deferred = if engine == Engine::MariaDb { "" } else { "DEFERRABLE INITIALLY DEFERRED" };
    let refers = "FOREIGN KEY (user_id) REFERENCES users (id)";

    // The app's trigger records which user `NEW.id` names.
    let create = "CREATE TRIGGER welcome AFTER INSERT ON users FOR EACH ROW";
    let body =
        "INSERT INTO settings (k, found) VALUES (NEW.k, (SELECT k FROM users WHERE id = NEW.id))";
    let trigger = match engine {
        Engine::Postgres => format!(
            "CREATE FUNCTION welcome() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {body}; RETURN NULL; END'; \
             {create} EXECUTE FUNCTION welcome()"
        ),
        // This widening refuses tables with triggers.
        Engine::MariaDb if *target == Target::bigint() => String::new(),
        Engine::MariaDb | Engine::Sqlite => format!("{create} BEGIN {body}; END"),
    };

    format!(
        "CREATE TABLE users (id {key}, k INT NOT NULL UNIQUE, body VARCHAR(20), boss_id INT, \
            moment BIGINT NOT NULL DEFAULT 1700000000, \
            FOREIGN KEY (boss_id) REFERENCES users (id) ON DELETE SET NULL); \
         CREATE TABLE orders (id {key}, k INT NOT NULL UNIQUE, body VARCHAR(20) CHECK (body <> 'bad'), \
            user_id INT NOT NULL, {refers} ON DELETE CASCADE ON UPDATE CASCADE); \
         CREATE TABLE notes (k INT PRIMARY KEY, user_id INT, \
            {refers} ON DELETE SET NULL ON UPDATE CASCADE {deferred}); \
         CREATE TABLE members (user_id INT NOT NULL, k INT NOT NULL, PRIMARY KEY (user_id, k), {refers}); \
         CREATE TABLE profiles (user_id INTEGER PRIMARY KEY, k INT, {refers} ON DELETE CASCADE); \
         CREATE TABLE settings (k INT, found INT); {trigger}"
    )
}
