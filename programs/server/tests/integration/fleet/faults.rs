//! Tests three replicas that share one Redis store, under load. The replicas and the store fail in
//! turn.
//!
//! Calls through `idgen-client` must never fail. The test also sends raw requests that bypass that
//! client. For those, the answer "try again" is acceptable, but a replica must not drop the
//! connection unless it is restarting.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use idgen::Scheme;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::Realm;
use idgen::prelude::*;
use idgen::store::RemoteStore;
use idgen_client::{Client, Ids};
use idgen_range::{Options, Sequences};
use idgen_rig::{PATIENCE, Redis, Signal, wait_until};

use super::load::{Load, Taken};
use super::process::Server;
use super::wire::{Miss, SEQUENCE, Wire};

/// Longer than any window that a lease reserves. While the test waits this long, every generator
/// must contact the store at least once to renew its lease.
const PAST_A_WINDOW: Duration = Duration::from_secs(11);

/// Enough rounds of load to use up a client's buffer, so that the client must fetch again.
const PAST_A_BUFFER: u64 = 110;

struct Fleet {
    load: Load,
    replicas: [Server; 3],
    /// For each replica, a counter that is odd while the replica is being restarted.
    restarts: [Arc<AtomicU64>; 3],
    with_fallback: Ids<Snowflake>,
    store: Redis,
}

#[test]
#[ignore = "needs Redis and half a minute: scripts/test serve"]
fn nothing_comes_twice_while_replicas_and_the_store_fail() {
    let seconds = std::env::var("IDGEN_TEST_FLEET_SECONDS").map_or(0, |text| text.parse().unwrap());
    let (began, end) = (SystemClock.wall(), SystemClock.monotonic() + Duration::from_secs(seconds));
    let mut fleet = Fleet::start(Redis::durable(), seconds > 0);
    let mut cycles: usize = 0;
    while cycles == 0 || SystemClock.monotonic() < end {
        let replica = |offset: usize| (cycles + offset) % 3;
        fleet.restart_replica(replica(0), Signal::KILL);
        fleet.restart_replica(replica(1), Signal::TERM);
        fleet.freeze_replica(replica(2));
        fleet.kill_all_replicas();
        fleet.kill_store(replica(0), Duration::from_secs([1, 3, 1, 11][cycles % 4]));
        if cycles % 2 == 1 {
            fleet.freeze_store();
        }
        cycles += 1;
    }
    println!("cycles of faults: {cycles}; with fallback: {:?}", fleet.with_fallback.status());
    fleet.load.check(began);
}

#[test]
#[ignore = "needs Redis and a quarter of a minute: scripts/test serve"]
fn a_replica_becomes_ready_again_without_a_request_for_ids() {
    let mut store = Redis::durable();
    let replica = Server::replica(&["--store", &set_up(&store)]);
    let wire = Wire::to(&replica);
    let is_ready = || wire.is_ready();
    wait_until("the replica is ready", is_ready);
    store.kill();
    // Keep asking for ids until the replica is not ready. Then stop asking, as a load balancer
    // would: the replica has to recover without any request for ids.
    wait_until("the replica is not ready", || wire.ids(1).is_err() && !is_ready());
    store.restart();
    wait_until("the replica is ready again", is_ready);
    wait_until("an id comes", || wire.ids(1).is_ok());
}

/// Prepares the store and returns its address. The namespace is declared unused, because otherwise
/// the replicas would wait 12 s for their first ids, in case the store had lost its records.
fn set_up(store: &Redis) -> String {
    let address = format!("{}?durable=true", store.address());
    let remote = RemoteStore::connect(&address).unwrap();
    let realm = Realm::of(Scheme::of::<Snowflake>());
    wait_until("the store is set up", || remote.declare_unused(&realm).is_ok());
    Sequences::new(Arc::new(remote), Options::new()).confirm().unwrap();
    address
}

impl Fleet {
    fn start(store: Redis, is_thorough: bool) -> Self {
        let address = set_up(&store);
        let replicas = [(); 3].map(|()| Server::replica(&["--store", &address]));
        let client = Client::builder(replicas.iter().map(Server::url));
        // On a busy machine, a call may take longer than the client waits by default. The short
        // test must pass there too, so it raises the limit. The thorough test keeps the default.
        let client = if is_thorough { client } else { client.max_wait(PATIENCE) }.build().unwrap();
        let remote = RemoteStore::connect(&address).unwrap();
        let with_fallback = client.ids_with_fallback("snowflake", remote).unwrap();
        let (load, restarts) = Default::default();
        let mut fleet = Self { load, replicas, restarts, with_fallback, store };
        fleet.add_client_load(&client);
        (0..3).for_each(|replica| fleet.add_plain_load(replica));
        fleet.recover();
        fleet
    }

    fn add_client_load(&mut self, client: &Client) {
        let (shared, with_fallback) = (client.ids::<Snowflake>(), self.with_fallback.clone());
        for (name, ids) in [("ids", shared.clone()), ("ids", shared), ("fallback", with_fallback)] {
            self.load.add(&format!("client, {name}"), move |taken| {
                taken.ids.extend((0..100).map(|_| ids.generate().unwrap()));
                true
            });
        }
        let sequence = client.sequence(SEQUENCE);
        self.load.add("client, numbers", move |taken| {
            let numbers = (0..50).map(|_| sequence.take().unwrap());
            taken.numbers.extend(numbers.map(|number| number..=number));
            true
        });
    }

    fn add_plain_load(&mut self, replica: usize) {
        self.add_requests(replica, "ids", |wire, taken| {
            taken.ids.extend(wire.ids(1 + taken.ids.len() % 37)?);
            Ok(())
        });
        self.add_requests(replica, "numbers", |wire, taken| {
            // Ask for large ranges of varying size, so that some requests need more numbers than
            // the replica has left in its buffer.
            let count = 1 + taken.numbers.len() as u64 * 7_919 % 50_000;
            taken.numbers.push(wire.numbers(count)?);
            taken.numbers.push(wire.leaf_number()?);
            wire.incrby(&[1, count, 1], &mut taken.numbers)
        });
    }

    fn add_requests(
        &mut self,
        replica: usize,
        name: &str,
        requests: fn(&mut Wire, &mut Taken) -> Result<(), Miss>,
    ) {
        let mut wire = Wire::to(&self.replicas[replica]);
        let (restarts, mut connected_at) = (Arc::clone(&self.restarts[replica]), 0);
        self.load.add(&format!("replica {replica}, {name}"), move |taken| {
            let before = restarts.load(Ordering::SeqCst);
            // Reconnect only after a restart has finished, which is when `restarts` is even again.
            // This way, the replica has to shut down while connections are still open.
            if before % 2 == 0 && before != connected_at {
                wire.reconnect();
                connected_at = before;
            }
            let result = requests(&mut wire, taken);
            if let Err(Miss::Disconnected(reason)) = &result {
                let was_restarted = restarts.load(Ordering::SeqCst) != connected_at;
                assert!(was_restarted, "replica {replica} dropped a connection: {reason}");
            }
            result.is_ok()
        });
    }

    fn restart_replica(&mut self, replica: usize, signal: Signal) {
        self.stop_replica(replica, signal);
        self.load.wait_for_rounds("client", PAST_A_BUFFER);
        self.start_replica(replica);
        self.recover();
    }

    fn freeze_replica(&self, replica: usize) {
        self.replicas[replica].daemon.freeze();
        self.load.wait_for_rounds("client", PAST_A_BUFFER);
        self.replicas[replica].daemon.thaw();
        self.recover();
    }

    fn kill_all_replicas(&mut self) {
        let before = self.with_fallback.status().from_fallback;
        (0..3).for_each(|replica| self.stop_replica(replica, Signal::KILL));
        wait_until("the fallback is used", || self.with_fallback.status().from_fallback > before);
        self.load.wait_for_rounds("fallback", 20);
        (0..3).for_each(|replica| self.start_replica(replica));
        self.recover();
    }

    /// Kills the store, and restarts one replica while the store is down.
    fn kill_store(&mut self, replica: usize, downtime: Duration) {
        self.store.kill();
        self.stop_replica(replica, Signal::KILL);
        self.start_replica(replica);
        SystemClock.wait(downtime);
        self.store.restart();
        SystemClock.wait(PAST_A_WINDOW);
        self.recover();
    }

    fn freeze_store(&self) {
        self.store.daemon.freeze();
        SystemClock.wait(PAST_A_WINDOW);
        self.store.daemon.thaw();
        self.recover();
    }

    fn stop_replica(&mut self, replica: usize, signal: Signal) {
        self.restarts[replica].fetch_add(1, Ordering::SeqCst);
        self.replicas[replica].stop(signal);
    }

    fn start_replica(&mut self, replica: usize) {
        self.replicas[replica].start();
        self.restarts[replica].fetch_add(1, Ordering::SeqCst);
    }

    /// Waits until every worker has completed 15 more successful rounds. This shows that each
    /// replica answers again, over both HTTP and the Redis protocol.
    fn recover(&self) {
        self.load.wait_for_rounds("", 15);
    }
}
