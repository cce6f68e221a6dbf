//! Real proxies: those that work, and those whose errors must name the cause.

use std::fs;

use idgen_rig::{
    Daemon, Etcd, Pgpool, Postgres, Redis, as_server, free_port, server_folder, wait_until,
};

use crate::fleet_changes::machine::{Machine, Replica};

#[test]
#[ignore = "needs Pgpool-II: scripts/test proxies"]
fn pgpool_sends_no_read_to_a_lagging_standby() {
    let primary = Postgres::start();
    let standby = Postgres::standby_of(&primary.address());
    standby.pause_replay();

    for (fleet, settings) in [("plain", ""), ("comments", "allow_sql_comments = on")] {
        let (machine, pgpool) = (Machine::new(), Pgpool::start(&primary, &standby, settings));
        let store = machine.setup(&format!("{}?idgen={fleet}", pgpool.address));
        machine.ok(&format!("generate --store {store}"));
        machine.ok(&format!("sequence create orders --store {store}"));
        assert_eq!(machine.ok(&format!("sequence next orders --store {store}")), "1\n");
        machine.ok(&format!("store check --store {store}"));

        // Of several hosts, idgen takes one that accepts writes.
        let hosts = store.replace("@127.0.0.1", &format!("@127.0.0.1:{},127.0.0.1", standby.port));
        machine.ok(&format!("generate --store {hosts}"));
    }
}

#[test]
#[ignore = "needs Pgpool-II: scripts/test proxies"]
fn behind_pgpools_query_cache_a_process_stops_when_its_store_is_moved() {
    let (machine, primary) = (Machine::new(), Postgres::start());
    let direct = machine.setup(&format!("{} --no-reserve", primary.address()));
    let standby = Postgres::standby_of(&primary.address());

    // With these weights, only the cache can give an outdated answer.
    let settings = "memory_cache_enabled = on\nallow_sql_comments = on\nload_balance_mode = off";
    let pgpool = Pgpool::start(&primary, &standby, settings);
    let proxied = super::with_port_of(&direct, &pgpool.address);
    let server = Replica::start(&mut machine.serve(&format!("--store {proxied}")));
    wait_until("the server has ids", || server.ids().is_some());

    // After two renewals, the cache would hold the answers to all periodic reads.
    for _ in 0..2 {
        let records = || primary.query("SELECT * FROM idgen_nodes");
        let before = records();
        wait_until("the server renews its window", || {
            server.ids().is_some() && records() != before
        });
    }

    machine.ok(&format!("store move {direct} {}", machine.sqlite("next")));
    wait_until("the server stops", || server.ids().is_none());
    machine.refuses(&format!("generate --store {proxied}"), "has moved");

    // An outdated answer can also stop the server, for a wrong reason. So none may be cached.
    let mut psql = idgen_rig::isolated("psql");
    let shown = psql.args([&pgpool.address, "-Atc", "SHOW pool_cache"]).output().unwrap();
    let statistics = String::from_utf8(shown.stdout).unwrap();
    assert_eq!(statistics.split('|').next(), Some("0"), "the cache has had hits");
}

#[test]
#[ignore = "needs twemproxy: scripts/test proxies"]
fn the_error_behind_twemproxy_names_it() {
    let (redis, folder, port) = (Redis::start(), server_folder(), free_port());
    let pool = format!(
        "ids:\n  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n   - 127.0.0.1:{}:1\n",
        redis.port
    );
    fs::write(folder.path().join("conf"), pool).unwrap();
    let mut command = as_server("/usr/sbin/nutcracker");
    command.current_dir(&folder).args(["-c", "conf", "-o", "log", "-a", "127.0.0.1", "-s"]);
    command.arg(free_port().to_string());
    let _proxy = Daemon::start(command, port);

    Machine::new().refuses(&format!("generate --store redis://127.0.0.1:{port}"), "twemproxy");
}

#[test]
#[ignore = "needs etcd: scripts/test proxies"]
fn the_error_behind_etcds_grpc_proxy_names_it() {
    let (etcd, folder, port) = (Etcd::start("http", ""), server_folder(), free_port());
    let mut command = as_server("etcd");
    command.current_dir(&folder).args(["grpc-proxy", "start"]);
    command.arg(format!("--endpoints=127.0.0.1:{}", etcd.port));
    command.arg(format!("--listen-addr=127.0.0.1:{port}"));
    let _proxy = Daemon::start(command, port);

    Machine::new().refuses(&format!("generate --store etcd://127.0.0.1:{port}"), "gRPC proxy");
}
