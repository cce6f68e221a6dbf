//! The schema of the test, and the changes that an app makes to it.
//!
//! In a statement, `~` ends each name that has a twin. It stands for nothing if the app changes the
//! original, and for `_new` if the app changes the twin. `ID` stands for the type of the ids.

use idgen_migrate::session::Engine;

/// Returns the statements that create and fill the tables.
pub(super) fn schema(engine: Engine) -> String {
    let programs = match engine {
        Engine::Postgres => {
            "CREATE VIEW placed AS SELECT user_id, n FROM orders; \
             CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; \
             CREATE TRIGGER moved AFTER UPDATE OF user_id ON orders FOR EACH ROW EXECUTE FUNCTION pass(); \
             COMMENT ON COLUMN carts.user_id IS 'owner'; GRANT SELECT (user_id) ON carts TO pg_monitor;"
        }
        Engine::MariaDb => "",
        Engine::Sqlite => "CREATE TRIGGER noted AFTER DELETE ON orders BEGIN SELECT 1; END;",
    };
    format!(
        "CREATE TABLE users (id INT NOT NULL, n INT, CONSTRAINT users_pkey PRIMARY KEY (id)); \
         CREATE TABLE orders (id INT PRIMARY KEY, user_id INT, n INT, x INT, \
         CONSTRAINT orders_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE); \
         CREATE INDEX orders_of ON orders (user_id); CREATE INDEX orders_by ON orders (user_id, n); \
         CREATE TABLE carts (id INT PRIMARY KEY, user_id INT NOT NULL, n INT, CONSTRAINT carts_once UNIQUE (n, user_id), \
         CONSTRAINT carts_owner FOREIGN KEY (user_id) REFERENCES users (id)); \
         CREATE INDEX carts_user ON carts (user_id); \
         CREATE TABLE notes (id INT PRIMARY KEY, user_id INT, n INT, \
         CONSTRAINT notes_has CHECK (user_id IS NOT NULL OR n > 0), FOREIGN KEY (user_id) REFERENCES users (id)); \
         {programs} INSERT INTO users VALUES (1, 1), (2, 2), (3, 3); \
         INSERT INTO orders VALUES (1, 1, 1, 1), (2, 2, 2, 2); INSERT INTO carts VALUES (1, 2, 1)"
    )
}

/// A change of the schema.
#[derive(Clone, Copy, Debug)]
pub(super) struct Change {
    pub(super) name: &'static str,
    pub(super) engine: Engine,
    pub(super) sql: &'static str,
    /// The statements that undo the change. Empty if the test has none.
    pub(super) undo: &'static str,
}

impl Change {
    /// Returns the statements for the original if `suffix` is empty, and for the twin otherwise.
    pub(super) fn sql(&self, suffix: &str) -> String {
        let id = if suffix.is_empty() { " INT " } else { " BIGINT " };
        self.sql.replace('~', suffix).replace(" ID ", id)
    }
}

const ALL: &[Engine] = &[Engine::Postgres, Engine::MariaDb, Engine::Sqlite];
const SERVERS: &[Engine] = &[Engine::Postgres, Engine::MariaDb];
const NOT_MARIADB: &[Engine] = &[Engine::Postgres, Engine::Sqlite];
const POSTGRES: &[Engine] = &[Engine::Postgres];
const MARIADB: &[Engine] = &[Engine::MariaDb];
const SQLITE: &[Engine] = &[Engine::Sqlite];

/// Edits the definition of `orders`, in the way that SQLite's manual gives for such changes.
macro_rules! edit_orders {
    ($from:literal, $to:literal) => {
        concat!(
            "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '",
            $from,
            "', '",
            $to,
            "') WHERE name = 'orders'; PRAGMA writable_schema = RESET; CREATE TABLE t (n); DROP TABLE t"
        )
    };
}

/// Each row has a name, the engines, the change, and the statements that undo it.
#[rustfmt::skip]
const CHANGES: &[(&str, &[Engine], &str, &str)] = &[
    ("add a foreign key", SERVERS,
        "ALTER TABLE orders ADD CONSTRAINT orders_x FOREIGN KEY (x) REFERENCES users (id)",
        "ALTER TABLE orders DROP CONSTRAINT orders_x"),
    ("add a foreign key", SQLITE,
        "CREATE TABLE gifts (giver INT REFERENCES users (id))", "DROP TABLE gifts"),
    ("add a second foreign key", SERVERS,
        "ALTER TABLE notes ADD CONSTRAINT notes_again FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE RESTRICT", ""),
    ("change a foreign key", POSTGRES,
        "ALTER TABLE orders DROP CONSTRAINT IF EXISTS orders_user~, \
         ADD CONSTRAINT orders_user~ FOREIGN KEY (user_id~) REFERENCES users (id~) ON DELETE RESTRICT",
        "ALTER TABLE orders DROP CONSTRAINT orders_user, \
         ADD CONSTRAINT orders_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE"),
    ("change a foreign key", MARIADB,
        "ALTER TABLE orders DROP FOREIGN KEY orders_user~; \
         ALTER TABLE orders ADD CONSTRAINT orders_user~ FOREIGN KEY (user_id~) REFERENCES users (id~)", ""),
    ("change a foreign key", SQLITE,
        edit_orders!("CASCADE", "RESTRICT"), edit_orders!("RESTRICT", "CASCADE")),
    ("defer a foreign key", POSTGRES,
        "ALTER TABLE carts ALTER CONSTRAINT carts_owner~ DEFERRABLE INITIALLY DEFERRED",
        "ALTER TABLE carts ALTER CONSTRAINT carts_owner NOT DEFERRABLE"),
    ("rename a foreign key", POSTGRES,
        "ALTER TABLE orders RENAME CONSTRAINT orders_user~ TO orders_buyer",
        "ALTER TABLE orders RENAME CONSTRAINT orders_buyer TO orders_user"),
    ("rename a foreign key", MARIADB,
        "ALTER TABLE orders DROP FOREIGN KEY orders_user~, \
         ADD CONSTRAINT orders_buyer FOREIGN KEY (user_id~) REFERENCES users (id~) ON DELETE CASCADE", ""),
    ("rename a foreign key", SQLITE,
        edit_orders!("orders_user", "orders_buyer"), edit_orders!("orders_buyer", "orders_user")),
    ("replace a foreign key", POSTGRES,
        "ALTER TABLE orders DROP CONSTRAINT IF EXISTS orders_user, \
         ADD CONSTRAINT orders_buyer FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE SET NULL NOT VALID", ""),
    ("drop a foreign key", POSTGRES,
        "ALTER TABLE orders DROP CONSTRAINT orders_user~",
        "ALTER TABLE orders ADD CONSTRAINT orders_user FOREIGN KEY (user_id) REFERENCES users (id) ON DELETE CASCADE"),
    ("drop a foreign key", MARIADB, "ALTER TABLE orders DROP FOREIGN KEY orders_user~", ""),

    ("add an index", ALL, "CREATE UNIQUE INDEX orders_x ON orders (x, user_id)", "DROP INDEX orders_x"),
    ("add an index on the columns of another", ALL,
        "CREATE UNIQUE INDEX orders_once ON orders (n, user_id)", "DROP INDEX orders_once"),
    ("make an index unique", NOT_MARIADB,
        "DROP INDEX carts_user~; CREATE UNIQUE INDEX carts_user~ ON carts (user_id~)",
        "DROP INDEX carts_user; CREATE INDEX carts_user ON carts (user_id)"),
    ("make an index unique", MARIADB,
        "ALTER TABLE carts DROP INDEX carts_user~, ADD UNIQUE INDEX carts_user~ (user_id~)", ""),
    ("change the columns of an index", NOT_MARIADB,
        "DROP INDEX orders_by~; CREATE INDEX orders_by~ ON orders (user_id~, x DESC)",
        "DROP INDEX orders_by; CREATE INDEX orders_by ON orders (user_id, n)"),
    ("change the columns of an index", MARIADB,
        "ALTER TABLE orders DROP INDEX orders_by~, ADD INDEX orders_by~ (user_id~, x DESC)", ""),
    ("make an index partial", NOT_MARIADB,
        "DROP INDEX orders_by~; CREATE INDEX orders_by~ ON orders (user_id~, n) WHERE n > 0",
        "DROP INDEX orders_by; CREATE INDEX orders_by ON orders (user_id, n)"),
    ("replace an index", NOT_MARIADB,
        "DROP INDEX carts_user; CREATE UNIQUE INDEX carts_user_unique ON carts (user_id)",
        "DROP INDEX carts_user_unique; CREATE INDEX carts_user ON carts (user_id)"),
    ("replace an index", MARIADB,
        "ALTER TABLE carts DROP INDEX carts_user, ADD UNIQUE INDEX carts_user_unique (user_id)", ""),
    ("rename an index", POSTGRES,
        "ALTER INDEX orders_by~ RENAME TO orders_sorted", "ALTER INDEX orders_sorted RENAME TO orders_by"),
    ("rename an index", MARIADB, "ALTER TABLE orders RENAME INDEX orders_by~ TO orders_sorted", ""),
    ("rename an index", SQLITE,
        "DROP INDEX orders_by; CREATE INDEX orders_sorted ON orders (user_id, n)",
        "DROP INDEX orders_sorted; CREATE INDEX orders_by ON orders (user_id, n)"),
    ("drop an index", NOT_MARIADB, "DROP INDEX orders_by~", "CREATE INDEX orders_by ON orders (user_id, n)"),
    ("drop an index", MARIADB, "DROP INDEX orders_by~ ON orders", ""),

    ("add a unique constraint", SERVERS, "ALTER TABLE orders ADD CONSTRAINT orders_once UNIQUE (user_id)", ""),
    ("change a unique constraint", SERVERS,
        "ALTER TABLE carts DROP CONSTRAINT carts_once, ADD CONSTRAINT carts_once UNIQUE (id, user_id)", ""),
    ("rename a unique constraint", POSTGRES, "ALTER TABLE carts RENAME CONSTRAINT carts_once TO carts_single", ""),
    ("drop a unique constraint", SERVERS, "ALTER TABLE carts DROP CONSTRAINT carts_once", ""),
    ("rename the primary key", POSTGRES, "ALTER TABLE users RENAME CONSTRAINT users_pkey TO users_key", ""),

    ("forbid NULL", POSTGRES,
        "ALTER TABLE orders ALTER user_id~ SET NOT NULL", "ALTER TABLE orders ALTER user_id DROP NOT NULL"),
    ("forbid NULL", MARIADB, "ALTER TABLE orders MODIFY user_id~ ID NOT NULL", ""),
    ("allow NULL", POSTGRES,
        "ALTER TABLE carts ALTER user_id~ DROP NOT NULL", "ALTER TABLE carts ALTER user_id SET NOT NULL"),
    ("allow NULL", MARIADB, "ALTER TABLE carts MODIFY user_id~ ID NULL", ""),
    ("add a column", ALL, "ALTER TABLE orders ADD y INT", "ALTER TABLE orders DROP y"),
    ("rename an indexed column", ALL,
        "ALTER TABLE carts RENAME COLUMN n TO m", "ALTER TABLE carts RENAME COLUMN m TO n"),
    ("drop a column", ALL, "ALTER TABLE orders DROP x", "ALTER TABLE orders ADD x INT"),
    ("add a default", SERVERS, "ALTER TABLE carts ALTER user_id SET DEFAULT 1", ""),

    ("add a comment", POSTGRES,
        "COMMENT ON COLUMN orders.user_id~ IS 'buyer'; COMMENT ON INDEX orders_by~ IS 'lists'", ""),
    ("add a comment", MARIADB, "ALTER TABLE orders MODIFY user_id~ ID COMMENT 'buyer'", ""),
    ("change a comment", POSTGRES, "COMMENT ON COLUMN carts.user_id IS 'it''s mine'", ""),
    ("drop a comment", POSTGRES, "COMMENT ON COLUMN carts.user_id IS NULL", ""),
    ("grant a right", POSTGRES, "GRANT UPDATE (user_id~) ON orders TO PUBLIC", ""),
    ("change a right", POSTGRES, "GRANT SELECT (user_id) ON carts TO pg_monitor WITH GRANT OPTION", ""),
    ("revoke a right", POSTGRES, "REVOKE SELECT (user_id~) ON carts FROM pg_monitor", ""),
    ("change the statistics", POSTGRES,
        "ALTER TABLE orders ALTER user_id~ SET STATISTICS 500, ALTER user_id~ SET (n_distinct = 7)", ""),

    ("add a check", SERVERS,
        "ALTER TABLE notes ADD CONSTRAINT notes_also CHECK (user_id IS NOT NULL OR n < 9)", ""),
    ("change a check", SERVERS,
        "ALTER TABLE notes DROP CONSTRAINT notes_has; \
         ALTER TABLE notes ADD CONSTRAINT notes_has CHECK (user_id IS NOT NULL OR n > 5)", ""),
    ("rename a check", POSTGRES, "ALTER TABLE notes RENAME CONSTRAINT notes_has TO notes_full", ""),
    ("drop a check", SERVERS, "ALTER TABLE notes DROP CONSTRAINT notes_has", ""),

    ("add a view", POSTGRES, "CREATE VIEW held AS SELECT user_id FROM carts", ""),
    ("change a view", POSTGRES, "CREATE OR REPLACE VIEW placed AS SELECT user_id, n FROM orders WHERE n > 0", ""),
    ("rename a view", POSTGRES, "ALTER VIEW placed RENAME TO ordered", ""),
    ("drop a view", POSTGRES, "DROP VIEW placed", ""),
    ("add a trigger", POSTGRES,
        "CREATE TRIGGER filled AFTER INSERT ON carts FOR EACH ROW WHEN (NEW.user_id IS NOT NULL) EXECUTE FUNCTION pass()", ""),
    ("add a trigger", SQLITE, "CREATE TRIGGER filled AFTER DELETE ON carts BEGIN SELECT 2; END", ""),
    ("change a trigger", POSTGRES, "ALTER TABLE orders DISABLE TRIGGER moved", ""),
    ("change a trigger", SQLITE,
        "DROP TRIGGER noted; CREATE TRIGGER noted BEFORE DELETE ON orders BEGIN SELECT 2; END", ""),
    ("rename a trigger", POSTGRES, "ALTER TRIGGER moved ON orders RENAME TO passed", ""),
    ("drop a trigger", POSTGRES, "DROP TRIGGER moved ON orders", ""),
    ("drop a trigger", SQLITE, "DROP TRIGGER noted", ""),
];

pub(super) fn changes(engine: Engine) -> impl Iterator<Item = Change> {
    let rows = CHANGES.iter().filter(move |(_, engines, ..)| engines.contains(&engine));
    rows.map(move |&(name, _, sql, undo)| Change { name, engine, sql, undo })
}
