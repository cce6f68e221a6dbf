//! Tests named sequences on every kind of store, and on servers that are killed.

use core::time::Duration;
use std::sync::Arc;
use std::thread;

use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::{Store, Wanted};
use idgen_range::{
    Error, Kind, Loss, MAX_NAME_BYTES, MAX_NUMBER, Options, SequenceStore, Sequences,
};
use idgen_rig::{Postgres, Redis, wait_until};
use idgen_store::RemoteStore;

use crate::AskRedis;
use crate::server::Server;

crate::every_store!(
    only_the_read_record_is_replaced,
    rival_clients_get_different_numbers,
    any_name_and_number_is_kept,
    emptied_store_stops_sequences,
    a_cycle_waits_by_the_servers_clock,
);

/// A client with its own connection and memory, like another process.
fn client(address: &str) -> Sequences {
    let options = Options::new().sizes(10, 10).unwrap().timeout(Duration::from_secs(600));
    Sequences::new(Arc::new(RemoteStore::connect(address).unwrap()), options)
}

fn take(sequences: &Sequences, name: &str, count: u64) -> Result<u64, Loss> {
    match sequences.open_or_create(name).and_then(|sequence| sequence.take(count)) {
        Ok(run) => Ok(run.first),
        Err(Error::Stopped { loss, .. }) => Err(loss),
        Err(error) => panic!("{error}"),
    }
}

fn only_the_read_record_is_replaced(server: &Server) {
    let store = RemoteStore::connect(server.address()).unwrap();
    assert_eq!(store.entries().unwrap(), []);
    // Reads create nothing. So the first write may only prepare the server, and ask for a retry.
    assert!((0..2).any(|_| store.replace(&store.read("key").unwrap(), "first").unwrap()));
    for text in ["text", "TEXT", "third"] {
        let read = store.read("key").unwrap();
        assert!(store.replace(&read, text).unwrap());
        assert!(!store.replace(&read, "too late").unwrap());
        assert_eq!(store.read("key").unwrap().text.unwrap(), text);
    }
    // On Kubernetes, the server's identity never changes.
    if !server.address().starts_with("kubernetes") {
        for key in ["key", "missing"] {
            let mut read = store.read(key).unwrap();
            read.incarnation = "earlier".into();
            assert!(!store.replace(&read, "before the failover").unwrap());
        }
    }
}

fn rival_clients_get_different_numbers(server: &Server) {
    client(server.address()).confirm().unwrap();
    let rival = || {
        let orders = client(server.address()).open_or_create("orders").unwrap();
        (1..=15).flat_map(|count| orders.take(count).unwrap().numbers()).collect::<Vec<_>>()
    };
    let rivals = thread::scope(|scope| {
        [(); 3].map(|()| scope.spawn(rival)).map(|rival| rival.join().unwrap())
    });
    let mut numbers = rivals.concat();
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers.len(), 3 * 120);
}

fn any_name_and_number_is_kept(server: &Server) {
    let longest = "\"".repeat(MAX_NAME_BYTES);
    let names = [&*longest, "../a'?;\\", "Order:Id", "order:id", "order:id ", "store", "订单🙂"];
    let sequences = client(server.address());
    for name in names {
        sequences.create(name, MAX_NUMBER - 100).unwrap().take(2).unwrap();
    }
    sequences.close().unwrap();
    let listed = client(server.address()).list().unwrap();
    let listed: Vec<_> = listed.iter().map(|status| (&*status.name, status.next)).collect();
    assert_eq!(listed, names.map(|name| (name, MAX_NUMBER - 98)));
}

fn emptied_store_stops_sequences(server: &Server) {
    let (witness, newcomer) = (client(server.address()), client(server.address()));
    witness.confirm().unwrap();
    assert_eq!(take(&witness, "orders", 1), Ok(1));
    server.forget_everything();
    assert_eq!(take(&witness, "orders", 20), Err(Loss::Forgotten));
    assert_eq!(take(&newcomer, "orders", 1), Err(Loss::Forgotten));
    assert_eq!(take(&newcomer, "invoices", 1), Err(Loss::PossiblyForgotten));
    newcomer.set_next("orders", 500).unwrap();
    assert_eq!(take(&witness, "orders", 1), Ok(500));
}

fn a_cycle_waits_by_the_servers_clock(server: &Server) {
    let (one, other, before) =
        (client(server.address()), client(server.address()), SystemClock.wall());
    one.confirm().unwrap();
    // The longest name and numbers, so that the record is as long as it can be on this server.
    let (name, low) = ("c".repeat(MAX_NAME_BYTES), MAX_NUMBER - 99);
    let kind = Kind::Cycle { low, high: MAX_NUMBER, reuse_after: Duration::from_secs(3_600) };
    assert_eq!(one.create_with(&name, &kind, None).unwrap().take(60).unwrap().first, low);
    assert_eq!(other.take_unbuffered(&name, 40).unwrap().last(), MAX_NUMBER);
    let Err(Error::NoneFree { until, .. }) = other.take_unbuffered(&name, 1) else { panic!() };
    // The server runs on this machine. The wait has 14 s of margins, and the time is rounded down.
    let granted = until.as_millis() - 3_614_000;
    assert!((before.as_millis() - 2_000..=SystemClock.wall().as_millis()).contains(&granted));
}

/// Two clients use sequences, and then the server crashes. `trusting` has `durable=true` in its
/// address, so it assumes that no write was lost and continues. `careful` cannot assume that, and
/// gets no new range until its sequence is set by hand.
fn a_crash_stops_sequences_unless_durable(address: &str, crash: impl FnOnce()) {
    let (careful, trusting) = (client(address), client(&format!("{address}?durable=true")));
    careful.confirm().unwrap();
    assert_eq!([take(&careful, "orders", 1), take(&trusting, "invoices", 1)], [Ok(1); 2]);
    crash();
    assert_eq!(take(&trusting, "invoices", 20), Ok(2));
    assert_eq!(take(&trusting, "new", 1), Ok(1));
    assert_eq!(take(&careful, "orders", 20), Err(Loss::NewIncarnation));
    careful.set_next("orders", 500).unwrap();
    assert_eq!(take(&careful, "orders", 1), Ok(500));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn postgres_is_killed() {
    let postgres = Postgres::start();
    a_crash_stops_sequences_unless_durable(&postgres.address(), || {
        postgres.restart();
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn redis_is_killed() {
    let mut redis = Redis::durable();
    a_crash_stops_sequences_unless_durable(&redis.address(), || kill_and_restart(&mut redis));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_new_client_notices_that_redis_loaded_an_old_snapshot() {
    let mut redis = Redis::start();
    // A new Redis cannot be told apart from one that lost all its data, so sequences do not start
    // until the store is confirmed.
    assert_eq!(take(&client(&redis.address()), "saved", 1), Err(Loss::Unconfirmed));
    client(&redis.address()).confirm().unwrap();
    assert_eq!(take(&client(&redis.address()), "saved", 1), Ok(1));
    redis.ask(&["SAVE"]);
    assert_eq!(take(&client(&redis.address()), "lost", 1), Ok(1));
    kill_and_restart(&mut redis);
    assert_eq!(take(&client(&redis.address()), "saved", 1), Err(Loss::NewIncarnation));
    assert_eq!(take(&client(&redis.address()), "lost", 1), Err(Loss::PossiblyForgotten));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_holder_of_a_node_id_proves_that_a_snapshot_is_old() {
    for is_old in [false, true] {
        let mut redis = Redis::start();
        let store = crate::declared(RemoteStore::connect(&redis.address()).unwrap());
        client(&redis.address()).create("orders", 1).unwrap();
        let mut hold = crate::take(&store, Wanted::Any { bits: 0 });
        redis.ask(&["SAVE"]);
        hold.grant(crate::ask()).unwrap();
        if !is_old {
            redis.ask(&["SAVE"]);
        }
        kill_and_restart(&mut redis);
        // The store reconnects, and the holder looks at its record before it ends.
        store.nodes(&crate::realm()).unwrap();
        drop(hold);
        assert_eq!(client(&redis.address()).declare_nothing_lost().is_err(), is_old);
    }
}

fn kill_and_restart(redis: &mut Redis) {
    redis.restart();
    wait_until("Redis has loaded its data", || client(&redis.address()).list().is_ok());
}
