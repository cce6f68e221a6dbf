//! Tests migrations of tables that a join table links, and that so share its indexes.

use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Migration, Options, Phase, Views};

use crate::course::{advance_to, back_to_planned};
use crate::dump::{self, rows};
use crate::obstacles::closed;
use crate::server::run;
use crate::shop::flakes;
use crate::trial::{Trial, accepting};

/// A primary key, a unique constraint, a partial index and a plain one, each on both references.
const CLUB: &str = "CREATE TABLE users (id serial PRIMARY KEY); CREATE TABLE teams (id serial PRIMARY KEY); \
    CREATE TABLE members (user_id int REFERENCES users DEFERRABLE INITIALLY DEFERRED, \
    team_id int REFERENCES teams DEFERRABLE INITIALLY DEFERRED, n int DEFAULT 0, PRIMARY KEY (user_id, team_id)); \
    CREATE INDEX by_team ON members (team_id, user_id); \
    CREATE TABLE votes (id serial PRIMARY KEY, user_id int REFERENCES users, team_id int REFERENCES teams, \
    n int DEFAULT 0, UNIQUE (team_id, user_id)); \
    CREATE UNIQUE INDEX counted ON votes (user_id, team_id) WHERE n > 0; COMMENT ON INDEX counted IS 'kept'; \
    INSERT INTO users SELECT FROM generate_series(1, 3); INSERT INTO teams SELECT FROM generate_series(1, 3); \
    INSERT INTO members VALUES (1, 2), (2, 1), (3, 1); INSERT INTO votes (user_id, team_id) VALUES (1, 2)";

const NAMES: [&str; 2] = ["users", "teams"];

async fn begin(trial: &mut Trial, table: &str) -> Migration {
    trial.wish = Wish::new(table, flakes());
    trial.begin(&[]).await
}

/// The indexes and constraints, which must not show how the migrations were interleaved.
async fn indexes(session: &mut Session) -> Vec<String> {
    let query = "SELECT indexdef, obj_description(indexname::regclass) FROM pg_indexes WHERE schemaname = 'public' \
        UNION ALL SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint \
        WHERE connamespace = 'public'::regnamespace";
    rows(session, query).await
}

/// The suffixes of the columns that an app may name in ON CONFLICT.
fn suffixes(phase: Phase, is_renamed: bool) -> &'static [&'static str] {
    match phase {
        Phase::Contracted if is_renamed => &[""],
        Phase::Contracted => &["_new"],
        _ if phase >= Phase::Constrained => &["", "_new"],
        _ => &[""],
    }
}

/// Upserts an existing pair, by each combination of columns. Returns the number of combinations.
async fn upsert(session: &mut Session, [users, teams]: [&[&str]; 2]) -> i64 {
    let mut count = 0;
    for (user, team) in users.iter().flat_map(|user| teams.iter().map(move |team| (user, team))) {
        let pair = format!("user_id{user}, team_id{team}");
        for table in ["members", "votes"] {
            let sql = format!(
                "INSERT INTO {table} ({pair}) SELECT {pair} FROM votes \
                 ON CONFLICT ({pair}) DO UPDATE SET n = {table}.n + 1"
            );
            run(session, &sql).await;
        }
        count += 1;
    }
    count
}

/// Moves the two migrations in this order, and then ends both. A capital letter is a move of `users`,
/// and a small one of `teams`: begin, constrain, swap, end, rename, unswap and loosen.
async fn interleave(moves: &str) {
    let mut trial = Trial::new(Engine::Postgres, CLUB).await;
    let before = indexes(&mut trial.session).await;
    let (mut migrations, mut renamed) = ([None, None], [false; 2]);
    let mut upserts = 0;
    for letter in moves.chars() {
        let which = usize::from(letter.is_lowercase());
        if migrations[which].is_none() {
            migrations[which] = Some(begin(&mut trial, NAMES[which]).await);
        }
        let migration: &mut Migration = migrations[which].as_mut().unwrap();
        let to = match letter.to_ascii_lowercase() {
            'b' => Phase::Planned,
            'l' => Phase::Backfilled,
            'c' | 'u' => Phase::Constrained,
            's' => Phase::Swapped,
            _ => Phase::Contracted,
        };
        advance_to(migration, to).await;
        while migration.phase() > to {
            migration.roll_back().await.unwrap();
        }
        if letter.eq_ignore_ascii_case(&'r') {
            migration.rename().await.unwrap();
            renamed[which] = true;
        }
        let phase = |it: usize| migrations[it].as_ref().map_or(Phase::Planned, Migration::phase);
        upserts +=
            upsert(&mut trial.session, [0, 1].map(|it| suffixes(phase(it), renamed[it]))).await;
    }
    assert_eq!(indexes(&mut trial.session).await, before, "{moves}");
    assert_eq!(trial.count(&format!("members WHERE n = {upserts}")).await, 1, "{moves}");
    let joined = "members JOIN users u ON u.id = user_id JOIN teams t ON t.id = team_id WHERE u.id > 9 AND t.id > 9";
    assert_eq!(trial.count(joined).await, 3, "{moves}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_each_version_finds_its_index_while_the_migrations_take_turns() {
    interleave("BbScsuERer").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --thorough schemas"]
async fn thorough_postgres_the_migrations_take_turns_in_any_order() {
    for moves in [
        "BbCcSsUERuer",
        "SclcEerR",
        "CcERer",
        "CcerER",
        "cCSlcERer",
        "SsULSeErR",
        "ScuErR",
        "CsERlsr",
        "sSuLCerR",
    ] {
        interleave(moves).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_both_share_one_deployment() {
    let mut trial = Trial::new(Engine::Postgres, CLUB).await;
    for table in NAMES {
        advance_to(&mut begin(&mut trial, table).await, Phase::Verified).await;
    }
    let (address, names) = (&trial.database.address.clone(), NAMES.map(String::from));
    let views = Views::create(address, "next", &names, Options::default()).await.unwrap();
    views.apply().await.unwrap();
    let mut app = trial.database.session().await;
    run(&mut app, "SET search_path = next, public").await;
    for table in NAMES {
        upsert(&mut app, [&[""], &[""]]).await;
        let mut migration = Migration::open(address, table, accepting(&[])).await.unwrap();
        advance_to(&mut migration, Phase::Contracted).await;
        upsert(&mut app, [&[""], &[""]]).await;
        if table == "users" {
            // The trigger that completes such a row must not look for it by a dropped column.
            trial.run("BEGIN; INSERT INTO members (user_id_new, team_id) SELECT min(id_new), 77 FROM users; \
                 INSERT INTO teams (id) VALUES (77); COMMIT").await;
        }
        migration.rename().await.unwrap();
        migration.forget().await.unwrap();
    }
    assert_eq!(trial.count("members JOIN teams ON id = team_id").await, 4);
    assert_eq!(trial.count("members WHERE n = 4").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rollbacks_restore_the_schema_and_the_last_phase_waits_for_a_backfill() {
    let mut trial = Trial::new(Engine::Postgres, CLUB).await;
    let before = dump::schema(&trial.database).await;
    let mut users = begin(&mut trial, "users").await;
    advance_to(&mut users, Phase::OldWritesStopped).await;
    let mut teams = begin(&mut trial, "teams").await;
    advance_to(&mut teams, Phase::Expanded).await;
    let reasons = closed(&mut users).await;
    assert!(reasons.contains("teams is at expanded"), "{reasons}");
    advance_to(&mut teams, Phase::Swapped).await;
    back_to_planned(&mut users).await;
    back_to_planned(&mut teams).await;
    assert_eq!(dump::schema(&trial.database).await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_refusal_names_the_other_migration_and_not_its_twin() {
    let schema = "CREATE TABLE users (id INT PRIMARY KEY); CREATE TABLE teams (id INT PRIMARY KEY); \
        CREATE TABLE members (user_id INT, team_id INT, PRIMARY KEY (user_id, team_id), \
        FOREIGN KEY (user_id) REFERENCES users (id), FOREIGN KEY (team_id) REFERENCES teams (id))";
    let mut trial = Trial::new(Engine::MariaDb, schema).await;
    advance_to(&mut begin(&mut trial, "users").await, Phase::Constrained).await;
    let wish = Wish::new("teams", flakes());
    let refused = Migration::start(&trial.database.address, &wish, accepting(&[])).await;
    assert!(matches!(&refused, Err(Error::Shared { name, .. }) if name == "users"), "{refused:?}");
}
