//! Tables with something that an engine treats specially. They exist before the migration begins.

use idgen_migrate::session::Engine;

/// Only an index on a prefix serves the foreign key.
pub(super) const PREFIX_INDEX: &str = "CREATE TABLE posts (k INT PRIMARY KEY, user_id INT, body TEXT, \
    KEY posts_part (user_id, body(5)), \
    CONSTRAINT posts_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE); \
    INSERT INTO posts VALUES (1, 1, 'a')";

const UNIQUE_LONG_TEXT: &str = "CREATE TABLE drafts (k INT PRIMARY KEY, user_id INT, body TEXT UNIQUE, \
    CONSTRAINT drafts_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE); \
    INSERT INTO drafts VALUES (1, 2, 'a')";

/// `files` holds no ids, and only refers to a table that does.
const UNIQUE_LONG_TEXT_OUTSIDE: &str = "CREATE TABLE tasks (k INT PRIMARY KEY, user_id INT, body TEXT, \
    CONSTRAINT tasks_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE); \
    CREATE TABLE files (k INT PRIMARY KEY, task INT, body TEXT UNIQUE, \
    CONSTRAINT files_task FOREIGN KEY (task) REFERENCES tasks (k) ON DELETE CASCADE); \
    INSERT INTO tasks VALUES (1, 2, 'a'); INSERT INTO files VALUES (1, 1, 'a')";

/// One index finds its rows by old ids, and the other is on a table that holds none.
pub(super) const VIRTUAL_TABLES: &str = "CREATE VIRTUAL TABLE search USING fts5(k, content='users', content_rowid='id'); \
    CREATE VIRTUAL TABLE search_files USING fts5(body, content='files'); \
    INSERT INTO search (search) VALUES ('rebuild')";

/// The tables of all oddities that have rows.
pub(super) const TABLES: [&str; 4] = ["posts", "drafts", "tasks", "files"];

/// Fails if the full-text index does not match its table.
pub(super) const CHECK_SEARCH: &str =
    "INSERT INTO search (search, rank) VALUES ('integrity-check', 1)";

pub(super) fn of(engine: Engine) -> &'static [&'static str] {
    match engine {
        Engine::Postgres => &[UNIQUE_LONG_TEXT, UNIQUE_LONG_TEXT_OUTSIDE],
        Engine::MariaDb => &[PREFIX_INDEX, UNIQUE_LONG_TEXT, UNIQUE_LONG_TEXT_OUTSIDE],
        Engine::Sqlite => &[UNIQUE_LONG_TEXT_OUTSIDE, VIRTUAL_TABLES],
    }
}
