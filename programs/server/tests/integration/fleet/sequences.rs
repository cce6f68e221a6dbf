//! Tests a replica that serves only sequences, while its Redis stops and starts.

use idgen::Scheme;
use idgen::lease::Realm;
use idgen::prelude::*;
use idgen::store::RemoteStore;
use idgen_range::{Options, Sequences};
use idgen_rig::{Redis, Signal, wait_until};

use super::process::Server;
use super::wire::{SEQUENCE, Wire};

#[test]
#[ignore = "needs Redis and ten seconds: scripts/test serve"]
fn a_replica_stays_ready_while_it_has_numbers_and_resumes_over_http() {
    let mut store = Redis::durable();
    let address = format!("{}?window=2s", store.address());
    let remote = RemoteStore::connect(&address).unwrap();
    let realm = Realm::of(Scheme::of::<Snowflake>());
    wait_until("the store is set up", || remote.declare_unused(&realm).is_ok());
    Sequences::new(std::sync::Arc::new(remote), Options::new()).confirm().unwrap();

    let config = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&config, "[anonymous]\nnamespaces = ['*']\nadmin = true").unwrap();
    let config = config.path().to_str().unwrap();
    let flags = [["--config", config], ["--generator", "snowflake"]];
    let replicas = flags.map(|more| Server::replica(&[["--store", &address], more].concat()));
    let [wire, with_ids] = replicas.each_ref().map(Wire::to);
    wait_until("both are ready", || wire.is_ready() && with_ids.is_ready());
    let last = *wire.numbers(1).unwrap().end().max(with_ids.numbers(1).unwrap().end());

    assert!(store.daemon.stop(Signal::TERM).success());
    wait_until("the first window has ended", || {
        wire.health().contains("snowflake cannot issue ids")
    });
    assert!(wire.is_ready() && wire.numbers(1).is_ok());
    wait_until("the replica with a named generator is not ready", || !with_ids.is_ready());
    // A request for ids shows that clients need the generator.
    assert!(wire.ids(1).is_err() && !wire.is_ready());

    store.restart();
    let take = || wire.post(&format!("/v1/sequences/{SEQUENCE}/numbers?count=100000"));
    wait_until("the sequence is stopped", || take().0 == 409);
    assert!(
        replicas[0].daemon.log().contains(&format!("ERROR the sequence '{SEQUENCE}' is stopped"))
    );
    let (status, text) = wire.post("/v1/resume");
    assert!(status == 400 && text.contains("nothing_was_lost=true"), "{text}");
    let (status, text) = wire.post("/v1/resume?nothing_was_lost=true");
    assert!(status == 200 && text.contains(SEQUENCE), "{text}");
    assert!(*wire.numbers(100_000).unwrap().start() > last);
}
