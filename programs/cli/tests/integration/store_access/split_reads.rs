//! One process behind a proxy that sends reads to a MariaDB replica must not stop the others.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_rig::{MySql, Proxy, wait_until};

use super::with_port_of;
use crate::fleet_changes::machine::{Machine, Replica, assert_unique, parsed, request};

/// A fleet with the sequence `orders`, a replica that lags, and a proxy in front of both servers.
struct Fleet {
    machine: Machine,
    primary: MySql,
    replica: MySql,
    proxy: Proxy,
    direct: String,
    proxied: String,
}

impl Fleet {
    fn start(setup_flags: &str) -> Self {
        let (machine, primary) = (Machine::new(), MySql::mariadb(&["--sync-binlog=1"]));
        let database = primary.empty_database("shop");
        let direct = machine.setup(&format!("{database} --no-reserve{setup_flags}"));
        machine.ok(&format!("sequence create orders --store {direct}"));

        // A durable setup would refuse a primary that does not wait for its replica.
        let replica = primary.replica(&["--innodb-flush-log-at-trx-commit=2"]);
        replica.execute("STOP SLAVE");
        replica.catch_up_and_pause(&primary);

        let proxy = Proxy::in_front_of(&database);
        let proxied = with_port_of(&direct, proxy.address());
        Self { machine, primary, replica, proxy, direct, proxied }
    }

    fn split_reads(&self, percent: u64) {
        self.proxy.split_reads(&self.replica.address("shop"), percent);
    }

    /// All that tells processes of a loss or a restore.
    fn signs_of_loss(&self) -> String {
        self.primary.query(
            "USE shop; SELECT token FROM idgen_server; \
             SELECT namespace, server FROM idgen_namespaces WHERE namespace = 'snowflake'; \
             SELECT namespace FROM idgen_namespaces WHERE namespace REGEXP 'restore|lost-'; \
             SELECT name FROM idgen_sequences WHERE record LIKE '%stopped\":true%'",
        )
    }
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn a_process_whose_reads_reach_a_replica_names_the_cause_and_changes_nothing() {
    let fleet = Fleet::start("");
    let Fleet { machine, direct, proxied, .. } = &fleet;
    let before = fleet.signs_of_loss();
    fleet.split_reads(100);

    // The replica looks restarted at first, then restored, then valid, and then without a token.
    for change in [
        "UPDATE shop.idgen_namespaces SET realm = CONCAT(realm, ' started=1') \
         WHERE namespace = 'server.evidence'",
        "UPDATE shop.idgen_namespaces SET realm = CONCAT(realm, ' id=2 created=1') \
         WHERE namespace = 'server.evidence'; UPDATE shop.idgen_server SET canary = 1",
        "DELETE FROM shop.idgen_namespaces WHERE namespace = 'server.evidence'",
        "DELETE FROM shop.idgen_server",
    ] {
        fleet.replica.execute(change);
        for command in ["generate", "sequence next orders"] {
            machine.refuses(&format!("{command} --store {proxied}"), "reads to a replica");
            assert_eq!(fleet.signs_of_loss(), before, "{command}, after {change}");
            machine.ok(&format!("{command} --store {direct}"));
        }
    }
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn half_of_the_reads_on_a_lagging_replica_stop_no_sequence() {
    outlasts_a_lagging_replica(&Fleet::start(""));
}

#[test]
#[ignore = "needs MariaDB: scripts/test proxies"]
fn half_of_the_reads_on_a_lagging_replica_stop_no_durable_sequence() {
    outlasts_a_lagging_replica(&Fleet::start(" --durable"));
}

fn outlasts_a_lagging_replica(fleet: &Fleet) {
    let Fleet { machine, direct, proxied, .. } = fleet;
    let before = fleet.signs_of_loss();
    let healthy = Replica::start(&mut machine.serve(&format!("--store {direct}")));
    let misrouted = Replica::start(&mut machine.serve(&format!("--store {proxied}")));
    let mut numbers = Vec::new();
    let mut ids = Vec::new();

    for round in 0..4 {
        // The misrouted process learns of a range and of a sequence that the replica lacks.
        fleet.split_reads(0);
        machine.ok(&format!("store range 0-{} --yes --store {direct}", 1_023 - round));
        machine.ok(&format!("sequence create new{round} --store {direct}"));
        let path = format!("/v1/sequences/new{round}/numbers?count=30&format=text");
        let take_new = |server: &Replica| request(&server.address, "POST", &path);
        wait_until("the process has numbers", || take_new(&misrouted).is_some());

        fleet.split_reads(50);
        let end = SystemClock.monotonic() + Duration::from_secs(4);
        while SystemClock.monotonic() < end {
            _ = take_new(&misrouted);
            numbers.extend(misrouted.numbers().unwrap_or_default());
            ids.extend(misrouted.ids().unwrap_or_default());

            assert_eq!(fleet.signs_of_loss(), before, "round {round}");
            take_new(&healthy).unwrap();
            numbers.extend(healthy.numbers().unwrap());
        }
        wait_until("the direct process has ids", || {
            healthy.ids().map(|new| ids.extend(new)).is_some()
        });

        // A stopped store would refuse to create a sequence on first use.
        let path = format!("/v1/sequences/first{round}/numbers?format=text");
        assert_eq!(parsed(&request(&healthy.address, "POST", &path).unwrap()), [1]);
        if round == 1 {
            fleet.replica.catch_up_and_pause(&fleet.primary);
        }
    }
    assert_unique(&numbers);
    assert_unique(&ids);
}
