//! Tests a fleet of generator processes while their store's server is killed, frozen, emptied, or
//! replaced by a replica.

use idgen_lease::Wanted;
use idgen_rig::{Etcd, MySql, Postgres, Proxy, Redis, ZooKeeper, wait_until};
use idgen_store::RemoteStore;

use crate::fleet::{Fleet, survives};
use crate::server::Server;
use crate::{AskRedis, node, now, realm, take};

/// Checks two things: that the fleet survives the fault without duplicate ids, and that the store
/// notices that it may have lost writes.
///
/// The first check alone would often pass even if the store did not notice the loss. A duplicate
/// can occur only if a node id moves to another process, and most processes keep theirs throughout
/// the test.
fn survives_a_loss(address: &str, fault: impl FnOnce(&Fleet)) {
    let store = || RemoteStore::connect(address).unwrap();
    survives(address, |fleet| {
        // For the second check, declare a separate namespace unused, so that its windows can begin
        // at once. A store that notices the loss will delay those windows by more than 10 s.
        let mut tries = (0..20).map(|_| store().declare_unused(&realm()));
        assert!(tries.any(|declared| declared.is_ok()));
        fault(fleet);
    });
    let before = now();
    let begins = take(&store(), Wanted::This(node(7))).begins();
    assert!(begins > before + 10_000, "windows begin at {begins}, and it was {before}");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_comes_back_empty() {
    let mut redis = Redis::start();
    let address = redis.address();
    survives_a_loss(&address, |_| {
        redis.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_comes_back_without_its_last_writes() {
    let mut redis = Redis::start();
    let address = redis.address();
    survives_a_loss(&address, |fleet| {
        redis.ask(&["SAVE"]);
        fleet.wait_for_new_windows();
        redis.kill();
        assert!(redis.folder.path().join("dump.rdb").exists());
        redis.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_freezes() {
    let redis = Redis::start();
    survives(&redis.address(), |fleet| redis.daemon.frozen(|| fleet.wait_until_stalled()));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_replica_of_redis_takes_over() {
    let mut primary = Redis::with(&["--repl-diskless-sync-delay", "0"]);
    let replication = Proxy::in_front_of(&primary.address());
    let port = replication.address().rsplit(':').next().unwrap();
    let replica = Redis::with(&["--replicaof", "127.0.0.1", port]);
    let proxy = Proxy::in_front_of(&primary.address());
    survives_a_loss(proxy.address(), |fleet| {
        primary.send("SET marker 1");
        wait_until("the replica has caught up", || replica.send("GET marker") == "1");
        // Cut off replication, so that the replica misses the windows that the primary grants next.
        replication.silence();
        fleet.wait_for_new_windows();
        primary.kill();
        replica.ask(&["REPLICAOF", "NO", "ONE"]);
        proxy.redirect_to(&replica.address());
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_crashes() {
    let postgres = Postgres::start();
    survives_a_loss(&postgres.address(), |_| {
        postgres.restart();
    });
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_freezes() {
    let postgres = Postgres::start();
    survives(&postgres.address(), |fleet| postgres.frozen(|| fleet.wait_until_stalled()));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn a_standby_of_postgres_takes_over() {
    let primary = Postgres::start();
    let replication = Proxy::in_front_of(&primary.address());
    let standby = Postgres::standby_of(replication.address());
    let proxy = Proxy::in_front_of(&primary.address());
    survives_a_loss(proxy.address(), |fleet| {
        primary.execute("CREATE TABLE marker ()");
        standby.execute("SELECT FROM marker");
        // Cut off replication, so that the standby misses the windows that the primary grants next.
        replication.silence();
        fleet.wait_for_new_windows();
        primary.kill();
        standby.execute("SELECT pg_promote()");
        proxy.redirect_to(&standby.address());
    });
}

#[test]
#[ignore = "needs MariaDB: scripts/test stores"]
fn mariadb_freezes_and_crashes() {
    let mut server = MySql::mariadb(&["--skip-log-bin"]);
    survives_a_loss(&server.empty_database("idgen"), |fleet| {
        server.daemon.frozen(|| fleet.wait_until_stalled());
        server.restart(&[]);
    });
}

#[test]
#[ignore = "needs an etcd: scripts/test stores"]
fn etcd_freezes_and_crashes() {
    let mut etcd = Etcd::start("http", "");
    survives(&format!("etcd://127.0.0.1:{}", etcd.port), |fleet| {
        etcd.daemon.frozen(|| fleet.wait_until_stalled());
        etcd.daemon.restart();
    });
}

#[test]
#[ignore = "needs a ZooKeeper: scripts/test stores"]
fn zookeeper_freezes_and_crashes() {
    let mut zookeeper = ZooKeeper::start();
    survives(&format!("zookeeper://127.0.0.1:{}", zookeeper.port), |fleet| {
        zookeeper.daemon.frozen(|| fleet.wait_until_stalled());
        zookeeper.daemon.restart();
    });
}

#[test]
#[ignore = "needs Kubernetes: scripts/test kubernetes"]
fn the_kubernetes_api_stops_answering() {
    let server = Server::kubernetes();
    let proxy = Proxy::in_front_of(server.address());
    survives(proxy.address(), |fleet| {
        proxy.lose_answers();
        fleet.wait_until_stalled();
        proxy.pass_all();
    });
}
