//! Taking the reserve must not keep a process from renewing its usual window.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use idgen_rig::{Fate, Postgres, Proxy, ZooKeeper, wait_until};

use super::{has_reserve, with_port_of};
use crate::fleet_changes::machine::{Machine, Replica};

/// Waits for the reserve. The server must have ids all the time.
fn gets_its_reserve_and_never_stalls(server: &Replica) {
    wait_until("the server has its reserve", || {
        assert!(server.ids().is_some(), "ids have stopped");
        has_reserve(server)
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn a_lost_reply_to_the_request_for_the_reserve_stops_no_ids() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let proxy = Proxy::in_front_of(&postgres.address());
    let store = machine.setup(proxy.address());
    let server = Replica::start(&mut machine.serve(&format!("--store {store}")));
    wait_until("the server has ids", || server.ids().is_some());

    // The next acquisition is that of the reserve.
    let was_lost = Arc::new(AtomicBool::new(false));
    let lost = Arc::clone(&was_lost);
    proxy.set_rule(move |chunk| match chunk.asks("FOR UPDATE") && !lost.swap(true, SeqCst) {
        true => Fate::PassAndVanish,
        false => Fate::Pass,
    });
    gets_its_reserve_and_never_stalls(&server);
    assert!(was_lost.load(SeqCst));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn a_lock_on_the_reserves_row_stops_no_ids() {
    let (machine, postgres) = (Machine::new(), Postgres::start());
    let store = machine.setup(&postgres.address());
    let lock = "BEGIN; SELECT FROM idgen_namespaces WHERE longest_window > 60000000 FOR UPDATE; \
        SELECT pg_sleep(30); COMMIT";

    thread::scope(|scope| {
        let locker = scope.spawn(|| postgres.query(lock));
        let server = Replica::start(&mut machine.serve(&format!("--store {store}")));
        wait_until("the server has ids", || server.ids().is_some());
        gets_its_reserve_and_never_stalls(&server);
        assert!(locker.is_finished(), "the lock has not held up the reserve");
    });
}

/// Starts this many servers together, 200 ms from their store.
fn all_get_their_reserve(address: &str, count: usize) {
    let (machine, proxy) = (Machine::new(), Proxy::in_front_of(address));
    let store = with_port_of(&machine.setup(address), proxy.address());
    proxy.delay(Duration::from_millis(200));

    let commands = Vec::from_iter((0..count).map(|_| machine.serve(&format!("--store {store}"))));
    let mut servers: Vec<_> = thread::scope(|scope| {
        let start = |mut command| scope.spawn(move || Replica::start(&mut command));
        let starting = Vec::from_iter(commands.into_iter().map(start));
        starting.into_iter().map(|server| server.join().unwrap()).collect()
    });

    // A server that has its reserve keeps running, and so keeps that node id.
    let mut done = Vec::new();
    wait_until("all have their reserve", || {
        done.extend(servers.extract_if(.., |server| has_reserve(server)));
        servers.is_empty()
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test proxies"]
fn eighty_distant_processes_get_their_reserve_from_postgres() {
    all_get_their_reserve(&Postgres::start().address(), 80);
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn eighty_distant_processes_get_their_reserve_from_mariadb() {
    all_get_their_reserve(&idgen_rig::MySql::mariadb(&[]).empty_database("shop"), 80);
}

#[test]
#[ignore = "needs ZooKeeper: scripts/test proxies"]
fn distant_processes_get_their_reserve_from_zookeeper() {
    let zookeeper = ZooKeeper::start();
    let address = format!("zookeeper://127.0.0.1:{}", zookeeper.port);
    wait_until("ZooKeeper serves", || {
        Machine::new().run(&format!("store check --store {address}")).is_ok()
    });
    all_get_their_reserve(&address, 10);
}
