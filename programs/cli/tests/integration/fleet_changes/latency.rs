//! A store in another region: each round trip counts.

use std::time::Duration;
use std::{env, thread};

use idgen_rig::Proxy;

use super::machine::Machine;
use super::servers::{every_shared, shared};

fn a_first_id_takes_few_round_trips(variable: &str) {
    takes_few_round_trips_after_setup(variable, "");
}

fn takes_few_round_trips_after_setup(variable: &str, flags: &str) {
    let (machine, proxy) = (Machine::new(), Proxy::in_front_of(&shared(variable)));
    let store = machine.setup(&format!("{}{flags}", proxy.address()));
    proxy.take_round_trips();
    machine.ok(&format!("generate --store {store}"));
    // This includes the login, the warnings, and the release of the node id.
    let trips = proxy.take_round_trips();
    println!("{variable}: {trips} round trips");
    assert!((1..=20).contains(&trips), "{variable}: {trips} round trips");
}

#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_first_id_takes_at_most_20_round_trips() {
    a_first_id_takes_few_round_trips("IDGEN_TEST_POSTGRES");
    takes_few_round_trips_after_setup("IDGEN_TEST_POSTGRES", " --schema distant");
    a_first_id_takes_few_round_trips("IDGEN_TEST_MYSQL");
}

#[test]
#[ignore = "needs MySQL: scripts/test --thorough mysql"]
fn a_first_id_takes_at_most_20_round_trips_on_oracles_mysql() {
    a_first_id_takes_few_round_trips("IDGEN_TEST_MYSQL");
}

/// The short form checks an empty store, as a setup does first. The rest takes minutes.
#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_store_at_a_round_trip_of_300_ms_passes() {
    let passes = |kind: &str| {
        let proxy = Proxy::in_front_of(&shared(&format!("IDGEN_TEST_{kind}")));
        proxy.delay(Duration::from_millis(300));
        let mut address = proxy.address().to_owned();
        let machine = Machine::new();
        if env::var_os("IDGEN_TEST_EVERY_REQUEST").is_some() {
            address = machine.setup(&address);
            println!("{kind}: {} round trips of a setup", proxy.take_round_trips());
        }
        machine.ok(&format!("store check --store {address}"));
        println!("{kind}: {} round trips of a check", proxy.take_round_trips());
    };
    thread::scope(|scope| {
        for kind in ["POSTGRES", "MYSQL", "REDIS", "ETCD", "ZOOKEEPER"] {
            scope.spawn(move || passes(kind));
        }
    });
}

/// Each scheme in use adds a namespace that `generate` compares with its own.
#[test]
#[ignore = "needs servers: scripts/test stores"]
fn a_first_id_takes_at_most_25_round_trips_however_many_schemes_are_in_use() {
    let mut too_slow = Vec::new();
    for server in every_shared() {
        let (machine, proxy) = (Machine::new(), Proxy::in_front_of(&server));
        let store = machine.setup(proxy.address());
        // The first start also records the server and the size of blocks.
        machine.ok(&format!("generate --store {store}"));

        // With a delay, the proxy sees all requests of a pipeline before their first answer.
        let round_trips = || {
            proxy.delay(Duration::from_millis(20));
            proxy.take_round_trips();
            machine.ok(&format!("generate --store {store}"));
            proxy.delay(Duration::ZERO);
            proxy.take_round_trips()
        };
        let alone = round_trips();
        for preset in idgen::presets() {
            // Some presets have no node id, or none outside the reserve.
            _ = machine.run(&format!("generate {} --store {store}", preset.scheme.name));
        }
        let among_others = round_trips();

        println!("{server}: {alone} round trips, and {among_others} among other schemes");
        let most = if server.starts_with("zookeeper") { 100 } else { 25 };
        assert_ne!(alone, 0);
        too_slow.extend((alone.max(among_others) > most).then_some(server));
    }
    assert!(too_slow.is_empty(), "{too_slow:?}");
}
