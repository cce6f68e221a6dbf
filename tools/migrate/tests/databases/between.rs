//! Stops a migration between any two of its statements, and writes there as clients do. Each write
//! that commits must show in the end, and in the mapping.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use idgen_migrate::plan::Wish;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::target::Target;
use idgen_migrate::{Error, Failpoints, Migration, Options, Phase};
use tokio::runtime::Handle;
use tokio::sync::Mutex;

use crate::course::advance_to;
use crate::dump::rows;
use crate::server::run;
use crate::shop::flakes;
use crate::trial::{Trial, accepting};
use crate::{every_engine, thorough};

/// How many tickets exist before the migration. Each update or deletion takes another one, so that
/// no later write hides the loss of an earlier one.
const OLD_TICKETS: i64 = 600;

/// The id by which a client writes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum By {
    Old,
    New,
}

/// A client of the database, and what its committed writes must have left there.
struct Client {
    session: Session,
    target: Target,
    /// The earlier and the later phase of the change that is under way.
    phases: (Phase, Phase),
    /// The greatest tick of a new id so far.
    tick: u64,
    /// The greatest number that a user or a ticket has.
    last: i64,
    /// The number of each user, and its old id if it has had one.
    users: BTreeMap<i64, Option<i64>>,
    /// The number of each ticket, and of its user.
    tickets: BTreeMap<i64, Option<i64>>,
    /// The tickets of the first user that no write has touched.
    untouched: Vec<i64>,
    /// Where the migration stood when each user or ticket was last written.
    places: BTreeMap<i64, String>,
    place: String,
}

/// The migration holds a lock, so the client waits until the next place.
struct Blocked;

impl Client {
    async fn new(trial: &Trial) -> Self {
        let mut session = trial.database.session().await;
        let impatient = match session.engine() {
            Engine::Postgres => "SET lock_timeout = 1",
            _ if session.is_mysql() => "SET lock_wait_timeout = 1, innodb_lock_wait_timeout = 1",
            Engine::MariaDb => "SET lock_wait_timeout = 0, innodb_lock_wait_timeout = 0",
            Engine::Sqlite => "PRAGMA busy_timeout = 0",
        };
        run(&mut session, impatient).await;
        Self {
            session,
            target: trial.wish.target.clone(),
            phases: (Phase::Planned, Phase::Planned),
            tick: 0,
            last: OLD_TICKETS + 2,
            users: [(1, Some(1)), (2, Some(2))].into(),
            tickets: (3..OLD_TICKETS + 3).map(|ticket| (ticket, Some(1))).collect(),
            untouched: (3..OLD_TICKETS + 3).collect(),
            places: BTreeMap::new(),
            place: String::new(),
        }
    }

    async fn visit(&mut self, place: &str) {
        let widens = self.target == Target::bigint();
        if self.phases.0 >= Phase::Verified && !widens {
            let lookup = crate::instances::own(self.session.engine(), "lookup_users");
            let query = format!("SELECT count(*) FROM {lookup} WHERE old_id = 2");
            match self.session.number(&query, &[]).await {
                Err(error) if error.is_retryable() && self.session.engine() != Engine::MariaDb => {}
                found => assert_eq!(found.unwrap(), 1, "{place}"),
            }
        }
        for by in [By::Old, By::New] {
            if by == By::New && (widens || self.phases.0 < Phase::Constrained) {
                continue;
            }
            self.place = format!("{:?}, {place}, by {by:?}", self.phases);
            // The migration may have locked only one of the tables.
            let _ = self.write_users(by).await;
            let _ = self.write_tickets(by).await;
        }
    }

    /// Returns whether the write of the user or ticket `number` has committed. Only a write by an old
    /// id may fail, and only in the last phase.
    async fn write(&mut self, by: By, number: i64, sql: &str) -> Result<bool, Blocked> {
        match self.session.run(sql).await {
            Ok(()) => {
                self.places.insert(number, self.place.clone());
                Ok(true)
            }
            Err(error) if error.is_retryable() => Err(Blocked),
            Err(_) if by == By::Old && self.loses_old_ids() => Ok(false),
            Err(error) => panic!("{}: {error}", self.place),
        }
    }

    fn loses_old_ids(&self) -> bool {
        self.phases.1 == Phase::Contracted && self.target != Target::bigint()
    }

    /// Inserts three users, changes the old id of the second, and deletes the third.
    async fn write_users(&mut self, by: By) -> Result<(), Blocked> {
        self.insert_user(by).await?;
        if let Some(user) = self.insert_user(by).await?.filter(|_| by == By::Old) {
            let update = format!("UPDATE users SET id = -{user} WHERE n = {user}");
            if self.write(by, user, &update).await? {
                self.users.insert(user, Some(-user));
            }
        }
        if let Some(user) = self.insert_user(by).await? {
            let (key, _) = columns(by);
            let delete = format!(
                "DELETE FROM users WHERE {key} = (SELECT {key} FROM (SELECT DISTINCT {key} FROM users WHERE n = {user}) u)"
            );
            if self.write(by, user, &delete).await? {
                self.users.remove(&user);
            }
        }
        Ok(())
    }

    async fn insert_user(&mut self, by: By) -> Result<Option<i64>, Blocked> {
        self.last += 1;
        let user = self.last;
        let insert = match by {
            // Naming the key makes the statement fail once the old ids are gone.
            By::Old => format!("INSERT INTO users (n) SELECT {user} FROM users WHERE id = 1"),
            By::New => format!("INSERT INTO users (n, id_new) VALUES ({user}, {})", self.new_id()),
        };
        if !self.write(by, user, &insert).await? {
            return Ok(None);
        }
        let old = format!("SELECT id FROM users WHERE n = {user}");
        let old = loop {
            match self.session.row(&old, &[]).await {
                Err(error) if error.is_retryable() => {}
                row => break row.ok().flatten().and_then(|row| row.integer(0).ok()),
            }
        };
        self.users.insert(user, old);
        Ok(Some(user))
    }

    fn new_id(&mut self) -> String {
        self.tick += 1;
        let lanes = self.target.lanes().unwrap();
        let id = lanes.scheme().format(lanes.least_of(self.tick).unwrap()).to_string();
        match self.target.is_uuid() && self.session.engine() != Engine::Postgres {
            true => format!("x'{}'", id.replace('-', "")),
            false => format!("'{id}'"),
        }
    }

    /// Inserts, updates, clears and deletes a ticket each.
    async fn write_tickets(&mut self, by: By) -> Result<(), Blocked> {
        let (key, reference) = columns(by);
        let newest = *self.users.last_key_value().unwrap().0;
        // A user that was inserted without an old id cannot be named by one.
        let user = if self.users[&newest].is_some() || by == By::New { newest } else { 2 };
        let id_of = |user: i64| format!("(SELECT {key} FROM users WHERE n = {user})");
        for (user, is_spare) in [(user, false), (1, true), (1, true), (1, true)] {
            self.last += 1;
            let (ticket, id) = (self.last, id_of(user));
            let insert = format!("INSERT INTO tickets (n, {reference}) VALUES ({ticket}, {id})");
            if self.write(by, ticket, &insert).await? {
                self.tickets.insert(ticket, Some(user));
                self.untouched.splice(..0, is_spare.then_some(ticket));
            }
        }
        // Before `swapped`, the triggers take a NULL in the new id alone for a stale copy of the row.
        let clear = match by == By::New && self.phases.0 < Phase::Swapped {
            true => "user_id = NULL, user_id_new = NULL".into(),
            false => format!("{reference} = NULL"),
        };
        for (change, user) in [(format!("{reference} = {}", id_of(2)), Some(2)), (clear, None)] {
            let ticket = *self.untouched.last().unwrap();
            let update = format!("UPDATE tickets SET {change} WHERE n = {ticket}");
            if self.write(by, ticket, &update).await? {
                self.tickets.insert(ticket, user);
                self.untouched.pop();
            }
        }
        let ticket = *self.untouched.last().unwrap();
        let delete =
            format!("DELETE FROM tickets WHERE n = {ticket} AND {reference} = {}", id_of(1));
        if self.write(by, ticket, &delete).await? {
            self.tickets.remove(&ticket);
            self.untouched.pop();
        }
        Ok(())
    }

    /// Checks that each ticket leads to its user by these ids.
    async fn assert_kept(&mut self, by: By) {
        let (key, reference) = columns(by);
        let query = format!(
            "SELECT t.n, CASE WHEN t.{reference} IS NULL THEN 0 ELSE coalesce(u.n, -1) END \
             FROM tickets t LEFT JOIN users u ON u.{key} = t.{reference}"
        );
        let expected = self.tickets.iter().map(|(ticket, user)| (*ticket, user.unwrap_or(0)));
        self.assert_pairs(&query, expected.collect()).await;
        let expected = self.users.keys().map(|user| (*user, 0));
        self.assert_pairs("SELECT n, 0 FROM users", expected.collect()).await;
    }

    /// Checks that the mapping leads from each old id to its user, and has no other old id.
    async fn assert_mapped(&mut self, mapping: &str) {
        let query = format!("SELECT n, old_id FROM {mapping} JOIN users ON id_new = new_id");
        let expected = self.users.iter().filter_map(|(user, old)| Some((*user, (*old)?)));
        let expected: BTreeSet<_> = expected.collect();
        let count = rows(&mut self.session, &format!("SELECT count(*) FROM {mapping}")).await;
        self.assert_pairs(&query, expected.clone()).await;
        assert_eq!(count, [expected.len().to_string()], "the mapping has deleted users");
    }

    async fn assert_pairs(&mut self, query: &str, expected: BTreeSet<(i64, i64)>) {
        let found = self.session.rows(query, &[]).await.unwrap();
        let found = found.iter().map(|row| (row.integer(0).unwrap(), row.integer(1).unwrap()));
        let found: BTreeSet<_> = found.collect();
        let wrong: BTreeMap<_, _> = found
            .symmetric_difference(&expected)
            .map(|(number, _)| (number, self.places.get(number)))
            .collect();
        assert!(wrong.is_empty(), "{} writes are lost in `{query}`: {wrong:#?}", wrong.len());
    }
}

/// The names of the key and of the reference.
fn columns(by: By) -> (&'static str, &'static str) {
    match by {
        By::Old => ("id", "user_id"),
        By::New => ("id_new", "user_id_new"),
    }
}

/// A migration with a client that writes wherever it stops.
struct Course {
    trial: Trial,
    client: Arc<Mutex<Client>>,
}

impl Course {
    async fn begin(engine: Engine, wish: Wish) -> Self {
        let key = match engine {
            Engine::Postgres => "serial PRIMARY KEY",
            Engine::MariaDb => "INT AUTO_INCREMENT PRIMARY KEY",
            Engine::Sqlite => "INTEGER PRIMARY KEY AUTOINCREMENT",
        };
        let tickets: Vec<_> = (3..OLD_TICKETS + 3).map(|n| format!("({n}, 1)")).collect();
        let schema = format!(
            "CREATE TABLE users (id {key}, n INT NOT NULL UNIQUE); INSERT INTO users (n) VALUES (1), (2); \
             CREATE TABLE tickets (n INT PRIMARY KEY, user_id INT, FOREIGN KEY (user_id) REFERENCES users (id)); \
             INSERT INTO tickets VALUES {}",
            tickets.join(", ")
        );
        let trial = Trial { wish, ..Trial::new(engine, &schema).await };
        trial.begin(&[]).await;
        let client = Arc::new(Mutex::new(Client::new(&trial).await));
        Self { trial, client }
    }

    async fn open(&self, failpoints: Failpoints) -> Migration {
        let options = Options { failpoints, workers: 1, chunk_rows: 400, ..accepting(&[]) };
        Migration::open(&self.trial.database.address, "users", options).await.unwrap()
    }

    /// Lets the client write at each place of the migration, or only at the place with this number.
    fn visited(&self, crash: Option<usize>) -> Failpoints {
        if let Some(number) = crash {
            return Failpoints::stop_at(number);
        }
        let client = AssertUnwindSafe(Arc::clone(&self.client));
        Failpoints::default().visited_by(move |place| {
            let client = &client;
            let visit = async { client.lock().await.visit(place).await };
            tokio::task::block_in_place(|| Handle::current().block_on(visit));
        })
    }

    /// Enters the phase `to`, which is the next or the previous one. With `crashes`, the command is
    /// killed at its first place, then at its second, and so on. Otherwise it only pauses.
    async fn go(&self, to: Phase, crashes: bool) {
        let mut crash = crashes.then_some(0);
        loop {
            let mut migration = self.open(self.visited(crash)).await;
            let from = migration.phase();
            if from == to {
                break;
            }
            let mut client = self.client.lock().await;
            client.phases = (from.min(to), from.max(to));
            client.tick = client.tick.max(migration.plan().fence.unwrap_or(0));
            drop(client);
            match if to > from { migration.advance().await } else { migration.roll_back().await } {
                Ok(_) => {}
                Err(Error::Failpoint(place)) => {
                    drop(migration);
                    self.client.lock().await.visit(&place).await;
                    crash = crash.map(|number| number + 1);
                }
                Err(Error::Gate { reasons, .. }) if reasons.contains("(fence)") => {
                    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                }
                Err(error) => panic!("from {from} to {to}: {error}"),
            }
        }
        self.assert_kept(to).await;
    }

    async fn assert_kept(&self, phase: Phase) {
        let mut client = self.client.lock().await;
        let widens = client.target == Target::bigint();
        if phase < Phase::Contracted || widens {
            client.assert_kept(By::Old).await;
        }
        if phase >= Phase::Constrained && !widens {
            client.assert_kept(By::New).await;
        }
        let mut migration = self.open(Failpoints::default()).await;
        let (lookup, mapping) =
            (migration.lookup().await.unwrap(), migration.mapping().await.unwrap());
        assert_eq!(lookup.is_some(), phase >= Phase::Verified && !widens);
        assert_eq!(mapping.is_some(), phase == Phase::Contracted && !widens);
        for pairs in lookup.into_iter().chain(mapping) {
            client.assert_mapped(&pairs).await;
        }
    }

    /// Goes through all phases, rolls back those that allow it, and then goes to the end.
    async fn run(&self, crashes: bool) {
        let phases: Vec<_> = self.open(Failpoints::default()).await.plan().phases().collect();
        let reversible: Vec<_> = phases.iter().filter(|it| !it.is_destructive()).collect();
        for phase in reversible.iter().chain(reversible.iter().rev()) {
            self.go(**phase, crashes).await;
        }
        self.end(crashes).await;
    }

    /// Goes to the last phase. The client writes only during that phase.
    async fn end(&self, crashes: bool) {
        let mut migration = self.open(Failpoints::default()).await;
        let phases: Vec<_> = migration.plan().phases().collect();
        advance_to(&mut migration, phases[phases.len() - 2]).await;
        drop(migration);
        self.go(phases[phases.len() - 1], crashes).await;
    }
}

fn to(target: Target) -> Wish {
    Wish::new("users", target)
}

async fn no_pause_loses_a_write(engine: Engine) {
    Course::begin(engine, to(flakes())).await.run(false).await;
}

async fn no_pause_of_a_widening_loses_a_write(engine: Engine) {
    // Every integer of SQLite has 64 bits, so try the other kind that keeps the old ids.
    let wish = match engine {
        Engine::Sqlite => Wish { keep_key: true, ..to(flakes()) },
        _ => to(Target::bigint()),
    };
    Course::begin(engine, wish).await.run(false).await;
}

async fn no_crash_in_the_last_phase_loses_a_write(engine: Engine) {
    Course::begin(engine, to(Target::uuid())).await.end(true).await;
}

async fn no_stop_of_any_kind_of_migration_loses_a_write(engine: Engine) {
    let mut wishes =
        vec![to(flakes()), to(Target::uuid()), Wish { keep_key: true, ..to(flakes()) }];
    wishes.extend((engine != Engine::Sqlite).then(|| to(Target::bigint())));
    for wish in wishes {
        for crashes in [false, true] {
            Course::begin(engine, wish.clone()).await.run(crashes).await;
        }
    }
}

every_engine!(
    #[ignore = "slow: scripts/test migrate"]
    no_pause_loses_a_write,
    #[ignore = "slow: scripts/test migrate"]
    no_pause_of_a_widening_loses_a_write,
    no_crash_in_the_last_phase_loses_a_write
);
thorough!(no_stop_of_any_kind_of_migration_loses_a_write);
