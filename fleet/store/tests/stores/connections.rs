//! A process occupies few connections of its server, and a vanished one holds no lock.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::{env, thread};

use idgen_lease::remote::Borrower;
use idgen_lease::{Hold, Store, Wanted};
use idgen_range::{Options, Sequences};
use idgen_rig::{Fate, MySql, Postgres, Proxy, Redis, wait_until};
use idgen_store::RemoteStore;
use idgen_store::check::Level;
use sqlx::mysql::MySqlPoolOptions;
use sqlx::postgres::PgPoolOptions;

use crate::real_postgres::bouncer;
use crate::server::{Server, new_database, sql};
use crate::{apart, ask, declared, now, pause, realm, take, works};

const ANY: Wanted = Wanted::Any { bits: 0 };

const POSTGRES_BACKENDS: &str = "SELECT CONCAT(pid) FROM pg_stat_activity \
    WHERE datname = current_database() AND backend_type = 'client backend' \
    AND pid <> pg_backend_pid()";
const MYSQL_BACKENDS: &str = "SELECT CONCAT(id) FROM information_schema.processlist \
    WHERE db = DATABASE() AND id <> CONNECTION_ID()";

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn ten_handles_have_one_connection_that_ends_with_the_last() {
    let kinds = [Server::postgres, Server::mariadb, Server::redis, Server::etcd, Server::zookeeper];
    for server in kinds.map(|kind| kind("ten_handles")) {
        declared(apart(server.address()));
        let proxy = Proxy::in_front_of(server.address());
        let start = || {
            let store = RemoteStore::connect(proxy.address()).unwrap();
            // On a busy machine, a start can run out of time after one lost race.
            let mut hold = None;
            wait_until("a window is granted", || {
                hold = store.acquire(&realm(), ANY, &|_| ()).ok();
                hold.as_mut().is_some_and(|hold| hold.grant(ask()).is_ok())
            });
            hold
        };
        let holds = thread::scope(|scope| {
            [(); 10].map(|()| scope.spawn(start)).map(|it| it.join().unwrap())
        });
        wait_until("one connection is left", || proxy.connections() == 1);
        drop(holds);
        wait_until("no connection is left", || proxy.connections() == 0);
    }
}

/// A request times out within 3 s, so even the short form has time for a fourth connection.
fn outage_millis() -> u64 {
    env::var("IDGEN_TEST_OUTAGE_SECONDS").map_or(0, |it| it.parse().unwrap()).max(11) * 1_000
}

/// Only the thorough form outlasts the time for which the server keeps an idle connection.
#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn the_first_write_after_a_long_rest_succeeds() {
    let mut hold = take(&declared(apart(Server::mariadb("long_rest").address())), ANY);
    pause(outage_millis());
    hold.grant(ask()).unwrap();
}

#[test]
#[ignore = "needs PostgreSQL, and takes a minute: scripts/test --thorough stores"]
fn a_connection_that_a_firewall_has_dropped_is_replaced_and_its_backend_ended() {
    let address = new_database("firewall");
    let proxy = Proxy::in_front_of(&address);
    let sequences = Sequences::new(Arc::new(works(proxy.address())), Options::new());
    proxy.set_rule(|chunk| if chunk.connection == 0 { Fate::Vanish } else { Fate::Pass });

    pause(61_000);
    sequences.take_unbuffered("orders", 1).unwrap();
    wait_until("one backend is left", || sql(&address, POSTGRES_BACKENDS).len() == 1);
}

/// The work of a process: it asks for windows and for numbers.
struct Process {
    hold: Box<dyn Hold>,
    sequences: Sequences,
}

impl Process {
    fn on(store: RemoteStore) -> Self {
        Self { hold: take(&store, ANY), sequences: Sequences::new(Arc::new(store), Options::new()) }
    }

    /// Keeps asking through an outage, and checks that the server never has more than three
    /// backends. Returns how many windows and numbers were granted.
    fn outage(&mut self, backends: impl Fn() -> usize) -> usize {
        let end = now() + outage_millis();
        let Self { hold, sequences } = self;
        let is_over = AtomicBool::new(false);
        let count = |attempt: &mut dyn FnMut() -> bool| {
            let attempts = std::iter::repeat_with(|| pause(50));
            attempts.take_while(|()| !is_over.load(Relaxed)).filter(|()| attempt()).count()
        };
        thread::scope(|scope| {
            let windows = scope.spawn(|| count(&mut || hold.grant(ask()).is_ok()));
            let numbers =
                scope.spawn(|| count(&mut || sequences.take_unbuffered("orders", 1).is_ok()));
            let mut most = 0;
            while now() < end && most <= 3 {
                most = most.max(backends());
                pause(200);
            }
            is_over.store(true, Relaxed);
            println!("at most {most} backends");
            assert!((1..=3).contains(&most), "{most} backends");
            windows.join().unwrap() + numbers.join().unwrap()
        })
    }

    fn recovers(&mut self) {
        wait_until("a number comes", || self.sequences.take_unbuffered("orders", 1).is_ok());
        // After a long outage, the node id may be free, but no other process has taken it.
        wait_until("a window is granted", || self.hold.grant(ask()).is_ok());
    }
}

/// Runs a process through an outage of the synchronous standby. `prepare` restricts the role `app`.
fn outlasts_its_standby(prepare: &str, connect: impl FnOnce(&str) -> RemoteStore) {
    let postgres = Postgres::start();
    postgres.execute("CREATE ROLE app LOGIN");
    let address = postgres.address();
    drop(works(&address));
    sql(&address, &format!("GRANT ALL ON ALL TABLES IN SCHEMA public TO app; {prepare}"));
    let mut process = Process::on(connect(&address.replace("idgen@", "app@")));
    let wait_for = |standby: &str| {
        postgres.execute(&format!("ALTER SYSTEM SET synchronous_standby_names = '{standby}'"));
        postgres.execute("SELECT pg_reload_conf()");
        wait_until("the setting applies", || {
            sql(&address, "SHOW synchronous_standby_names") == [standby]
        });
        // The checkpointer is the process that applies this setting.
        postgres.execute("CHECKPOINT");
    };
    wait_for("away");
    // The idle connections of a pool are the program's.
    let backends = format!(
        "{POSTGRES_BACKENDS} AND usename = 'app' AND (application_name <> 'pool' OR state <> 'idle')"
    );
    assert_eq!(process.outage(|| sql(&address, &backends).len()), 0, "unconfirmed grants");
    wait_for("");
    process.recovers();
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn outage_of_the_standby() {
    outlasts_its_standby("", apart);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn outage_of_the_standby_for_a_role_that_may_end_no_backend() {
    outlasts_its_standby("REVOKE EXECUTE ON FUNCTION pg_terminate_backend FROM PUBLIC", apart);
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn outage_of_the_standby_on_a_server_that_shows_no_statements() {
    outlasts_its_standby("ALTER ROLE app SET track_activities = off", apart);
}

/// Returns a runtime that drives the connections of a program's pool until the tests end.
fn program_runtime() -> tokio::runtime::Handle {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let handle = runtime.handle().clone();
    thread::spawn(move || runtime.block_on(std::future::pending::<()>()));
    handle
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn outage_of_the_standby_with_the_programs_pool() {
    outlasts_its_standby("", |address| {
        let address = &format!("{address}?application_name=pool");
        let pool =
            program_runtime().block_on(async { PgPoolOptions::new().connect(address).await });
        RemoteStore::postgres(&pool.unwrap())
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn outage_of_a_semi_synchronous_replica() {
    let server = MySql::mariadb(&[]);
    let address = server.empty_database("shop");
    let mut process = Process::on(works(&address));
    server.execute(
        "SET GLOBAL rpl_semi_sync_master_timeout = 4294967295, \
         GLOBAL rpl_semi_sync_master_enabled = ON",
    );
    assert_eq!(process.outage(|| sql(&address, MYSQL_BACKENDS).len()), 0, "unconfirmed grants");
    server.execute("SET GLOBAL rpl_semi_sync_master_enabled = OFF");
    process.recovers();
}

/// The network lets a process log in and read, and breaks for good at each write.
fn outlasts_its_network(address: &str, backends: &str) -> Process {
    drop(works(address));
    let proxy = Proxy::in_front_of(address);
    let mut process = Process::on(apart(proxy.address()));
    proxy.vanish_after("UPDATE ");
    wait_until("three connections have broken", || {
        process.outage(|| sql(address, backends).len());
        proxy.vanished() >= 3
    });
    proxy.pass_all();
    proxy.redirect_to(address);
    process
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn outage_of_the_network_to_postgres() {
    outlasts_its_network(&new_database("network"), POSTGRES_BACKENDS).recovers();
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn outage_of_the_network_to_mariadb() {
    let server = MySql::mariadb(&[]);
    outlasts_its_network(&server.empty_database("shop"), MYSQL_BACKENDS).recovers();
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn without_a_pooler_an_idle_backend_is_ended_and_its_successor_has_the_same_name() {
    let database = new_database("idle_backend");
    let proxy = Proxy::in_front_of(&database);
    let store = works(&format!("{}?application_name=shop", proxy.address()));
    let backends = || sql(&database, &format!("{POSTGRES_BACKENDS} AND application_name = 'shop'"));
    let before = backends();
    proxy.silence();
    wait_until("the store answers", || store.nodes(&realm()).is_ok());
    wait_until(
        "one new session has replaced the old",
        || matches!(&backends()[..], [successor] if !before.contains(successor)),
    );
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer: scripts/test stores"]
fn a_backend_that_a_pooler_shares_is_not_ended_and_keeps_its_settings() {
    let database = new_database("shared_backend");
    let bouncer = bouncer(&database, "transaction");
    let session = "SELECT current_setting('lock_timeout'), current_setting('role'), \
        current_setting('idle_in_transaction_session_timeout')";
    let show = || Command::new("psql").args([&bouncer.address, "-Atc", session]).output().unwrap();
    let settings = show();
    assert!(settings.status.success(), "{settings:?}");
    let proxy = Proxy::in_front_of(&bouncer.address);
    let store = works(proxy.address());
    // With two backends, the one that the process leaves behind is not the one that it looks from.
    let sleep =
        || Command::new("psql").args([&bouncer.address, "-c", "SELECT pg_sleep(0.2)"]).spawn();
    wait_until("the pool has two backends", || {
        [sleep(), sleep()].into_iter().for_each(|psql| _ = psql.unwrap().wait());
        sql(&database, POSTGRES_BACKENDS).len() == 2
    });
    for _ in 0..2 {
        store.nodes(&realm()).unwrap();
    }
    let backends = || sql(&database, &format!("{POSTGRES_BACKENDS} ORDER BY pid"));
    let before = backends();
    proxy.silence();
    wait_until("the store answers", || store.nodes(&realm()).is_ok());
    wait_until("the sessions are as before", || backends() == before);
    assert_eq!([show(), show()], [settings.clone(), settings]);
}

/// `connect` makes the client that vanishes while it holds the namespace's lock.
fn starts_beside_a_vanished_client(server: &Server, connect: impl FnOnce(&str) -> RemoteStore) {
    let store = declared(apart(server.address()));
    let proxy = Proxy::in_front_of(server.address());
    let vanishing = connect(proxy.address());
    proxy.vanish_after("FOR UPDATE");
    thread::spawn(move || vanishing.acquire(&realm(), ANY, &|_| ()).is_ok());
    wait_until("the client has vanished", || proxy.vanished() > 0);
    // The server gets time to grant the lock.
    pause(300);
    store.acquire(&realm(), ANY, &|_| ()).unwrap();
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_vanished_client_holds_no_lock_on_postgres() {
    starts_beside_a_vanished_client(&Server::postgres("vanished"), apart);
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn a_vanished_client_holds_no_lock_on_mysql_and_a_pool_keeps_its_settings() {
    let (server, runtime) = (Server::mariadb("vanished"), program_runtime());
    let prefix = server.address().split_once("?idgen=").unwrap().1;
    starts_beside_a_vanished_client(&server, |address| {
        // The proxy must be able to read the statements.
        let address = &format!("{address}&ssl-mode=DISABLED");
        let pool = async { MySqlPoolOptions::new().max_connections(1).connect(address).await };
        let pool = runtime.block_on(pool).unwrap();
        let settings = || {
            let query =
                sqlx::query_scalar("SELECT CONCAT(@@wait_timeout, @@innodb_lock_wait_timeout)");
            runtime.block_on(query.fetch_one(&pool)).unwrap()
        };
        let before: String = settings();
        let store = RemoteStore::mysql(&pool).named(prefix).unwrap();
        take(&store, ANY);
        assert_eq!(settings(), before);
        store
    });
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_check_says_how_many_processes_the_server_allows() {
    let says = |address: &str, text: &str| {
        let found =
            apart(address).check().into_iter().find(|it| it.topic == "connections").unwrap();
        assert!(found.level == Level::Ok && found.fact.contains(text), "{found:?}");
    };
    let postgres = Postgres::start();
    postgres.execute("CREATE ROLE app LOGIN CONNECTION LIMIT 7");
    says(&postgres.address(), "max_connections allows 97 processes");
    says(
        &postgres.address().replace("idgen@", "app@"),
        "role's connection limit allows 7 processes",
    );
    let mariadb = Server::mariadb("limit");
    let most = sql(mariadb.address(), "SELECT CONCAT(@@max_connections)").remove(0);
    says(mariadb.address(), &format!("max_connections allows {most} processes"));
    says(&Redis::with(&["--maxclients", "50"]).address(), "maxclients allows 50 processes");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn no_request_of_a_lender_waits_for_a_connection_that_the_server_refuses() {
    let postgres = Postgres::start();
    postgres.execute("CREATE ROLE app LOGIN CONNECTION LIMIT 1");
    postgres.execute("GRANT ALL ON SCHEMA public TO app");
    let lending = works(&postgres.address().replace("idgen@", "app@")).lending();
    thread::scope(|scope| {
        for digest in 1..=16 {
            let borrower = Borrower { holder: "web", account: "shop", cap: None, digest };
            let lending = &lending;
            scope.spawn(move || lending.lend(&realm(), &borrower, None).unwrap());
        }
    });
}
