//! Tests the backfill of tables that refer to the migrated table, with many types of primary key.
//! The backfill splits each table into chunks by its key, which works for most types but not for
//! all.

use idgen_core::clock::SystemClock;
use idgen_migrate::plan::{Plan, Wish};
use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned};
use crate::references::{mismatched, planned, quick_options};
use crate::server::{Database, run};
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// Creates two customers and `rows` orders. `key` is the SQL type of the orders' primary key.
/// `made` is an SQL expression that computes each key from the row number `n`.
async fn shop(engine: Engine, key: &str, made: &str, rows: i64) -> Database {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    let series = match engine {
        Engine::Postgres => format!("FROM generate_series(1, {rows}) AS s (n)"),
        Engine::MariaDb => {
            format!("FROM (SELECT seq AS n FROM {}) s", crate::server::numbers(1, rows))
        }
        Engine::Sqlite => format!(
            "FROM (WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s LIMIT {rows}) SELECT n FROM s)"
        ),
    };
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))",
        &format!(
            "CREATE TABLE o (k {key}, c_id BIGINT, CONSTRAINT o_pkey PRIMARY KEY (k), \
             CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id))"
        ),
        "INSERT INTO c (id) VALUES (1), (2)",
        &format!("INSERT INTO o (k, c_id) SELECT {made}, n % 2 + 1 {series}"),
    ] {
        run(&mut session, sql).await;
    }
    database
}

/// Runs the backfill with seven rows per chunk, and returns the number of chunks in all tables.
async fn chunks(database: &Database, plan: &Plan) -> usize {
    let mut session = database.session().await;
    let failpoints = Failpoints::default();
    let options = Options { chunk_rows: 7, failpoints: failpoints.clone(), ..quick_options() };
    let mut migration = Migration::begin(&database.address, plan, options).await.unwrap();
    let filled = advance_to(&mut migration, Phase::Backfilled);
    tokio::time::timeout(crate::HANGING, filled).await.expect("the backfill ends");
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    failpoints.passed().iter().filter(|name| *name == "chunk committed").count()
}

/// One chunk for the customers, and six chunks for the 40 orders.
const CHUNKS: usize = 7;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test schemas"]
async fn sqlite_chunk_bounds_follow_the_stored_values_not_the_declared_type() {
    for (key, made) in [
        // Binary keys that are not valid text, and some that are.
        ("UUID", "randomblob(16)"),
        ("TEXT", "unhex(printf('FF%030X', n))"),
        ("TEXT", "CAST(printf('key %04d', n) AS BLOB)"),
        ("TEXT", "unhex(printf('FF%06X', n))"),
        ("BLOB", "unhex(printf('FF%062X', n))"),
        ("BLOB", "printf('key %04d', n)"),
        ("", "n * 300"),
        ("TEXT", "printf('key %04d', n)"),
        ("DATETIME", "n * 300"),
        // Keys with mixed types, NULL or fractions cannot serve as chunk bounds, so the backfill
        // splits these tables by rowid.
        ("", "CASE n % 3 WHEN 0 THEN n WHEN 1 THEN 'key ' || n ELSE randomblob(16) END"),
        ("TEXT", "CASE WHEN n > 9 THEN 'key ' || n END"),
        ("REAL", "n * 0.1"),
    ] {
        let database = shop(Engine::Sqlite, key, made, 40).await;
        let plan = planned(&database, "c").await;
        assert_eq!(chunks(&database, &plan).await, CHUNKS, "{key} {made}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test schemas"]
async fn sqlite_rows_are_ordered_by_times_of_any_column() {
    for (created, made, kinds) in [
        ("", "1700000000 + n", 1),
        ("", "strftime('%Y-%m-%d %H:%M:%f', 1700000000 + n, 'unixepoch')", 1),
        ("TEXT", "strftime('%Y-%m-%d %H:%M:%f', 1700000000 + n, 'unixepoch')", 1),
        ("DATETIME", "CASE WHEN n > 9 THEN 1700000000 + n ELSE '2023-11-01 00:00:0' || n END", 2),
        ("", "CASE WHEN n > 9 THEN 1700000000 + n ELSE '2023-11-01 00:00:0' || n END", 0),
    ] {
        let database = Database::file(&format!(
            "PRAGMA journal_mode = WAL; CREATE TABLE c (id BLOB PRIMARY KEY NOT NULL, created_at {created}); \
             WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 40) \
             INSERT INTO c SELECT randomblob(16), {made} FROM s"
        ))
        .await;
        let mut session = database.session().await;
        let wish = Wish::new("c", flakes());
        let plan = survey(&mut session, &wish, &SystemClock).await;
        if kinds == 0 {
            let error = plan.unwrap_err().to_string();
            assert!(error.contains("created_at of c holds values of several types"), "{error}");
            continue;
        }
        let plan = plan.unwrap();
        let mut options = Options { chunk_rows: 7, ..quick_options() };
        if kinds == 2 {
            let refused = Migration::begin(&database.address, &plan, options.clone()).await;
            assert!(refused.unwrap_err().to_string().contains("has 2 formats"));
            options.accepted.push("times".into());
        }

        let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
        advance_to(&mut migration, Phase::Verified).await;
        let filled = "SELECT count(*) FROM c WHERE id_new IS NOT NULL";
        assert_eq!(session.number(filled, &[]).await.unwrap(), 40, "{created} {made}");
    }
}

/// The plan is made for text keys, but the app then inserts blobs as keys. The backfill expects
/// text, so it cannot end a chunk at a blob. It must fail instead of looping forever.
#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_chunk_that_cannot_end_stops_the_backfill() {
    let database = shop(Engine::Sqlite, "TEXT", "n", 0).await;
    let mut session = database.session().await;
    let plan = planned(&database, "c").await;
    let options = Options { chunk_rows: 7, ..quick_options() };
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    let blobs = "INSERT INTO o WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 40) \
        SELECT CAST(printf('key %04d', n) AS BLOB), 1 FROM s";
    run(&mut session, blobs).await;
    advance_to(&mut migration, Phase::Backfilling).await;
    let error = tokio::time::timeout(crate::HANGING, migration.advance()).await;
    let error = error.expect("the backfill ends").unwrap_err();
    assert!(matches!(&error, Error::Schema(_)), "{error}");
    assert!(error.to_string().contains("no chunk of o can end at key 0007"), "{error}");
    back_to_planned(&mut migration).await;
    migration.forget().await.unwrap();
    let plan = planned(&database, "c").await;
    assert_eq!(chunks(&database, &plan).await, CHUNKS);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_chunks_end_at_bytes_of_any_length() {
    for (key, made) in [
        ("VARBINARY(40)", "unhex(left(sha2(n, 256), 40))"),
        ("VARBINARY(40)", "unhex(concat('FE', repeat(hex(n + 128), n % 9 + 1)))"),
        ("VARBINARY(16)", "unhex(left(sha2(n, 256), 32))"),
        ("BINARY(20)", "unhex(left(sha2(n, 256), 40))"),
        ("BINARY(20)", "n"),
        ("BINARY(16)", "unhex(left(sha2(n, 256), 32))"),
        ("BINARY(3)", "unhex(lpad(hex(n + 14680064), 6, '0'))"),
    ] {
        let database = shop(Engine::MariaDb, key, made, 40).await;
        let plan = planned(&database, "c").await;
        assert_eq!(chunks(&database, &plan).await, CHUNKS, "{key} {made}");
    }
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    run(&mut session, "CREATE TABLE c (id VARBINARY(20) PRIMARY KEY)").await;
    let wish = Wish::new("c", flakes());
    let error = survey(&mut session, &wish, &SystemClock).await.unwrap_err().to_string();
    assert!(error.contains("varbinary(20), which cannot hold ids"), "{error}");
}

/// The usual text of these types loses the value, or sorts differently from it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_chunks_end_at_keys_of_every_type() {
    let labels = |count: u32| (0..count).rev().map(|n| format!("'{n}x'")).collect::<Vec<_>>();
    for (key, made) in [
        ("BIT(64)", "n << 58 | 1"),
        (&format!("ENUM({})", labels(40).join(", ")), "n"),
        (&format!("SET({})", labels(6).join(", ")), "n"),
        ("FLOAT", "1 + n / 1000000e0"),
        ("DOUBLE", "n / 7e0"),
        ("DECIMAL(30, 2) UNSIGNED", "100000000000000000000000.01 + n"),
        ("TIME(3)", "SEC_TO_TIME((n - 20) * 50000.5)"),
        ("YEAR", "IF(n = 1, 0, 1980 + n)"),
    ] {
        let database = shop(Engine::MariaDb, key, made, 40).await;
        let plan = planned(&database, "c").await;
        assert_eq!(chunks(&database, &plan).await, CHUNKS, "{key}");
        assert_eq!(filled_by_chunks(&database).await, 40, "{key}");
    }
}

/// The number of orders that chunks have filled, without those that were swept up afterwards.
async fn filled_by_chunks(database: &Database) -> i64 {
    let ledger = crate::instances::own(database.engine, "ledger");
    let query = format!("SELECT filled FROM {ledger} WHERE pass = 1");
    let rows = database.session().await.rows(&query, &[]).await.unwrap();
    rows.iter().map(|row| row.integer(0).unwrap()).sum()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_bits_can_be_either_part_of_a_key() {
    let rows = (1..=3_000).map(|n| format!("({}, {})", n * 21, n % 2 + 1));
    let rows = rows.collect::<Vec<_>>().join(", ");
    for key in ["c_id, flag", "flag, c_id"] {
        let schema = format!(
            "CREATE TABLE c (id INT PRIMARY KEY); INSERT INTO c VALUES (1), (2); \
             CREATE TABLE o (flag BIT(16), c_id INT, PRIMARY KEY ({key}), FOREIGN KEY (c_id) REFERENCES c (id)); \
             INSERT INTO o VALUES {rows}"
        );
        let mut trial = Trial::of(Engine::MariaDb, &schema, "c", flakes()).await;
        let options = Options { chunk_rows: 700, ..accepting(&[]) };
        let plan = trial.plan().await;
        let mut migration =
            Migration::begin(&trial.database.address, &plan, options).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;
        assert_eq!(filled_by_chunks(&trial.database).await, 3_000, "{key}");
        assert_eq!(trial.count("o JOIN c ON c.id_new = o.c_id_new").await, 3_000, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_geometry_is_no_key_for_chunks() {
    let database = Database::new(Engine::MariaDb).await;
    let mut session = database.session().await;
    let table = "CREATE TABLE c (id BIGINT PRIMARY KEY); INSERT INTO c VALUES (1); \
        CREATE TABLE o (k POINT NOT NULL, c_id BIGINT, UNIQUE (k(25)), FOREIGN KEY (c_id) REFERENCES c (id))";
    if session.is_mysql() {
        assert!(session.run(table).await.is_err(), "MySQL has no such keys");
        return;
    }
    run(&mut session, table).await;
    run(&mut session, "INSERT INTO o SELECT POINT(seq, seq), 1 FROM seq_1_to_40").await;
    let plan = planned(&database, "c").await;
    assert!(plan.findings.iter().any(|found| found.what.starts_with("o has no key")));
    assert_eq!(chunks(&database, &plan).await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_chunks_end_at_keys_of_every_type() {
    for (key, made) in
        [("bit(16)", "n::bit(16)"), ("real", "1 + n / 1e6"), ("int[]", "ARRAY[n, 1]")]
    {
        let database = shop(Engine::Postgres, key, made, 40).await;
        let plan = planned(&database, "c").await;
        assert_eq!(chunks(&database, &plan).await, CHUNKS, "{key}");
        assert_eq!(filled_by_chunks(&database).await, 40, "{key}");
    }
}

/// The backfill cannot page through a table by a partial index or an expression index, because such
/// an index does not identify every row.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_chunks_use_only_indexes_that_identify_every_row() {
    for (index, key) in [
        ("UNIQUE INDEX o_k ON o (k) WHERE open", ""),
        ("UNIQUE INDEX o_k ON o (k, nullif(n, 7)) WHERE open", ""),
        ("UNIQUE INDEX o_k ON o (n, nullif(k, 7))", ""),
        ("UNIQUE INDEX o_k ON o (n) INCLUDE (k, note)", "n"),
        ("UNIQUE INDEX o_k ON o (n, k)", "n, k"),
    ] {
        let database = Database::new(Engine::Postgres).await;
        let mut session = database.session().await;
        for sql in [
            "CREATE TABLE c (id BIGINT PRIMARY KEY)",
            "CREATE TABLE o (n INTEGER NOT NULL, k INTEGER NOT NULL, open BOOLEAN NOT NULL, note JSON, \
             c_id BIGINT, FOREIGN KEY (c_id) REFERENCES c (id))",
            &format!("CREATE {index}"),
            "INSERT INTO c VALUES (1), (2)",
            "INSERT INTO o SELECT n, 7, false, NULL, n % 2 + 1 FROM generate_series(1, 2000) AS s (n)",
            "ANALYZE o",
        ] {
            run(&mut session, sql).await;
        }
        let plan = planned(&database, "c").await;
        let names: Vec<_> = plan.tables[1].key.iter().map(|column| column.name.as_str()).collect();
        assert_eq!(names.join(", "), key, "{index}");
        assert!(chunks(&database, &plan).await > 8, "{index}");
    }
}

async fn made_up_old_ids_fit_their_column(engine: Engine) {
    for (kind, has_room) in
        [("VARCHAR(36)", true), ("CHAR(26)", true), ("VARCHAR(12)", true), ("VARCHAR(8)", false)]
    {
        let database = Database::new(engine).await;
        let mut session = database.session().await;
        for sql in [
            format!("CREATE TABLE c (id {kind} NOT NULL, CONSTRAINT c_pkey PRIMARY KEY (id))"),
            format!(
                "CREATE TABLE o (k INTEGER NOT NULL, c_id {kind} NOT NULL, CONSTRAINT o_pkey PRIMARY KEY (k), \
                 CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id))"
            ),
            "INSERT INTO c (id) VALUES ('one'), ('two')".into(),
            "INSERT INTO o (k, c_id) VALUES (1, 'one')".into(),
        ] {
            run(&mut session, &sql).await;
        }
        let plan = planned(&database, "c").await;
        // SQLite does not enforce the declared length of a text column.
        let stops = !has_room && engine != Engine::Sqlite;
        assert_eq!(plan.findings.iter().any(|found| found.name == "room"), stops, "{kind}");
        if stops {
            let accepted = vec!["room".into()];
            let options = Options { accepted, ..quick_options() };
            let error = Migration::begin(&database.address, &plan, options).await.unwrap_err();
            assert!(error.to_string().contains("make the column longer first"), "{error}");
            continue;
        }
        let mut migration =
            Migration::begin(&database.address, &plan, quick_options()).await.unwrap();
        advance_to(&mut migration, Phase::Swapped).await;
        for id in 1..20_i64 {
            let new = (1 << 62) | id;
            run(&mut session, &format!("INSERT INTO c (id_new) VALUES ({new})")).await;
            run(&mut session, &format!("INSERT INTO o (k, c_id_new) VALUES ({}, {new})", 100 + id))
                .await;
        }
        assert_eq!(mismatched(&mut session, "o", "c_id").await, 0, "{kind}");
        advance_to(&mut migration, Phase::Contracted).await;
    }
}

crate::every_engine!(
    schemas:
    #[ignore = "slow: scripts/test schemas"]
    made_up_old_ids_fit_their_column
);
