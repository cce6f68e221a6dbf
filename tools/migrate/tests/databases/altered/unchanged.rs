//! Tests that an unchanged schema closes no gate, however the server spells its expressions.

use std::process::{Command, Stdio};

use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Options, Phase, Views};
use idgen_testkit::SplitMix64;

use super::reopen;
use crate::course::advance_to;
use crate::server::Database;
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// Conditions on a varchar `$s` and an integer `$n`.
const CONDITIONS: &[&str] = &[
    "$s IN ('new', 'paid')",
    "$s NOT IN ('it''s', '(a, b]')",
    "$s IN ('a', lower($s), 'c')",
    "coalesce($s, 'a') IN ('a', 'b')",
    "nullif($s, 'a') IS NULL",
    "$s LIKE 'a%'",
    "$s BETWEEN 'a' AND 'b'",
    "$n NOT BETWEEN -1 AND 3",
    "$n IN (1, 2.5, -3)",
    "($n, $s) = (1, 'a')",
    "($n, $s) <> (1, 'a')",
    "CASE $s WHEN 'a' THEN 1 ELSE -$n END > 0",
];

const POSTGRES_CONDITIONS: &[&str] = &[
    "$n BETWEEN SYMMETRIC 3 AND 1",
    "($n, $s) IN ((1, 'a'), (2, 'b'), (3, 'c'))",
    "($n, $s) IS DISTINCT FROM (1, 'a')",
    "$n + 0.5 = ANY (ARRAY[[1, 2], [$n, -4]])",
    "$s LIKE ANY (ARRAY[$s, NULL])",
    "$s COLLATE \"C\" IN ('a', 'b')",
    "$s SIMILAR TO '(a|b)'",
];

fn condition(engine: Engine, random: &mut SplitMix64, depth: u32) -> String {
    if depth == 0 {
        let own = if engine == Engine::Postgres { POSTGRES_CONDITIONS } else { &[] };
        let all = [CONDITIONS, own].concat();
        return all[usize::try_from(random.below(all.len() as u64)).unwrap()].into();
    }
    let [a, b] = [(); 2].map(|()| condition(engine, random, depth - 1));
    match random.below(6) {
        0 | 1 => format!("({a} AND {b})"),
        2 | 3 => format!("({a} OR {b})"),
        4 => format!("(NOT ({a}))"),
        _ => format!("(CASE WHEN {a} THEN {b} END)"),
    }
}

fn schema(engine: Engine) -> String {
    let mut random = SplitMix64::new(1);
    let mut columns = String::new();
    let mut indexes = String::new();
    for i in 0..24 {
        let condition =
            if i == 0 { CONDITIONS[0].into() } else { condition(engine, &mut random, 1 + i % 2) };
        let text = if engine == Engine::Postgres { "'a'::varchar" } else { "'a'" };
        let constant = condition.replace("$s", text).replace("$n", "1");
        columns += &format!("flag_{i} BOOLEAN DEFAULT ({constant}), ");
        let of_row = condition.replace("$s", "status").replace("$n", "n");
        if engine != Engine::MariaDb {
            indexes += &format!(
                "CREATE INDEX some_{i} ON orders (user_id) WHERE {of_row}; \
                 CREATE INDEX computed_{i} ON orders (user_id, ({of_row})); "
            );
        }
    }
    format!(
        "CREATE TABLE users (id INT PRIMARY KEY); CREATE TABLE orders (id INT PRIMARY KEY, user_id INT, \
         status VARCHAR(9), n INT, {columns} FOREIGN KEY (user_id) REFERENCES users (id)); \
         {indexes} INSERT INTO users VALUES (1)"
    )
}

/// Returns a new database with the contents of a dump of this one.
async fn restored(database: &Database) -> Database {
    let copy = Database::new(database.engine).await;
    let client = |program: &str, Database { address, engine, .. }: &Database| {
        let mut command = Command::new(program);
        if *engine == Engine::MariaDb {
            let parts = Vec::from_iter(address.split([':', '/', '@']));
            let [.., user, host, port, name] = parts[..] else { panic!("{address}") };
            command.args(["--no-defaults", "-u", user, "-h", host, "-P", port, name]);
        } else {
            command.arg(address.trim_start_matches("sqlite:"));
        }
        command
    };
    let [dumper, dump_option, loader, load_option] = match database.engine {
        Engine::Postgres => ["pg_dump", "--no-owner", "psql", "--set=ON_ERROR_STOP=1"],
        Engine::MariaDb => ["mariadb-dump", "--routines", "mariadb", "--batch"],
        Engine::Sqlite => ["sqlite3", ".dump", "sqlite3", "-bail"],
    };
    let mut dump =
        client(dumper, database).arg(dump_option).stdout(Stdio::piped()).spawn().unwrap();
    let text = dump.stdout.take().unwrap();
    let load = client(loader, &copy).arg(load_option).stdin(text).output().unwrap();
    assert!(dump.wait().unwrap().success() && load.status.success(), "{load:?}");
    copy
}

async fn generated_expressions_close_no_gate(engine: Engine) {
    let widening = (engine != Engine::Sqlite).then(Target::bigint);
    for target in [flakes()].into_iter().chain(widening) {
        for phase in [Phase::Planned, Phase::Constrained] {
            let mut trial = Trial::of(engine, &schema(engine), "users", target.clone()).await;
            let mut migration = trial.begin(&[]).await;
            advance_to(&mut migration, phase).await;
            assert_eq!(
                migration.status().await.unwrap().gate[0].found,
                "the schema matches the plan"
            );
            trial.database = restored(&trial.database).await;
            advance_to(&mut reopen(&trial, accepting(&[])).await, Phase::Contracted).await;
        }
    }
}

crate::every_engine!(schemas: #[ignore = "needs sqlite3: scripts/test schemas"] generated_expressions_close_no_gate);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_views_have_the_generated_defaults_of_their_tables() {
    let trial = Trial::of(Engine::Postgres, &schema(Engine::Postgres), "users", flakes()).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;
    let names = ["users".into()];
    let views = Views::create(&trial.database.address, "next", &names, Options::default()).await;
    views.unwrap().apply().await.unwrap();
    let gate = reopen(&trial, accepting(&[])).await.status().await.unwrap().gate;
    assert!(gate.iter().all(|it| it.open && !it.found.contains("outdated")), "{gate:?}");
}
