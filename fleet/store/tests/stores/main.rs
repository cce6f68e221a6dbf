//! Tests of the stores on real servers, including cases in which an answer is lost, a record is
//! lost, or a holder disappears.
//!
//! `scripts/test stores` starts the servers. SQLite is built in.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod addresses;
#[cfg(unix)]
mod check;
#[cfg(unix)]
mod connections;
#[cfg(unix)]
mod faults;
#[cfg(unix)]
mod fleet;
mod losses;
#[cfg(target_os = "linux")]
mod network;
#[cfg(unix)]
mod outages;
mod overload;
#[cfg(unix)]
mod paging;
#[cfg(unix)]
mod read_only;
#[cfg(unix)]
mod real_kubernetes;
#[cfg(unix)]
mod real_mysql;
#[cfg(unix)]
mod real_postgres;
#[cfg(unix)]
mod real_servers;
mod redirects;
#[cfg(unix)]
mod renewals;
mod rest;
#[cfg(unix)]
mod restores;
mod schemas;
#[cfg(unix)]
mod sentinels;
#[cfg(unix)]
mod sequences;
mod server;
#[cfg(unix)]
mod settings;
mod takeover;
#[cfg(unix)]
mod workers;

use core::time::Duration;
use std::collections::HashSet;
use std::sync::{Arc, Barrier};
use std::thread;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::environment::Environment;
use idgen_core::generator::{Builder, Generator};
use idgen_core::{Scheme, Window};
use idgen_lease::{Ask, Block, Event, Hold, Lease, Realm, Store, StoreError, Wanted, conformance};
use idgen_rig::Proxy;
use idgen_snowflake::Snowflake;
use idgen_store::RemoteStore;

use rest::a_resting_lease_sends_only_heartbeats;
use server::Server;

/// Sends commands to a Redis, with answers of any type.
#[cfg(unix)]
trait AskRedis {
    fn ask(&self, command: &[&str]) -> ::redis::Value;
}

#[cfg(unix)]
impl AskRedis for idgen_rig::Redis {
    fn ask(&self, command: &[&str]) -> ::redis::Value {
        let mut connection =
            ::redis::Client::open(self.address()).unwrap().get_connection().unwrap();
        let (name, arguments) = command.split_first().unwrap();
        ::redis::cmd(name).arg(arguments).query(&mut connection).unwrap()
    }
}

/// Checks that a new store grants a node id and keeps a sequence.
#[track_caller]
fn works(address: &str) -> RemoteStore {
    let store = RemoteStore::connect(address).unwrap();
    store.init(&realm()).unwrap();
    let build = |settings: &_| Builder::<Snowflake>::new().settings(settings).shared();
    Lease::of::<Snowflake>(store.clone()).start(build).unwrap().generate().unwrap();
    let sequences =
        idgen_range::Sequences::new(Arc::new(store.clone()), idgen_range::Options::new());
    sequences.create("orders", 1).unwrap();
    store
}

/// The error with which this address refuses a node id.
#[track_caller]
fn failure(address: &str) -> String {
    let store = RemoteStore::connect(address);
    let taken = store.and_then(|it| it.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ()));
    taken.unwrap_err().to_string()
}

/// Makes a test of each function for each kind of store.
macro_rules! every_store {
    ($($check:ident),+ $(,)?) => {
        mod postgres {
            $(#[test]
            #[ignore = "needs a PostgreSQL: scripts/test stores"]
            fn $check() {
                super::$check(&super::Server::postgres(stringify!($check)));
            })+
        }

        mod mariadb {
            $(#[test]
            #[ignore = "needs a MariaDB: scripts/test stores"]
            fn $check() {
                super::$check(&super::Server::mariadb(stringify!($check)));
            })+
        }

        mod redis {
            $(#[test]
            #[ignore = "needs a Redis: scripts/test stores"]
            fn $check() {
                super::$check(&super::Server::redis(stringify!($check)));
            })+
        }

        mod etcd {
            $(#[test]
            #[ignore = "needs an etcd: scripts/test stores"]
            fn $check() {
                super::$check(&super::Server::etcd(stringify!($check)));
            })+
        }

        mod zookeeper {
            $(#[test]
            #[ignore = "needs a ZooKeeper: scripts/test stores"]
            fn $check() {
                super::$check(&super::Server::zookeeper(stringify!($check)));
            })+
        }

        mod kubernetes {
            $(#[test]
            #[ignore = "needs Kubernetes: scripts/test kubernetes"]
            fn $check() {
                super::$check(&super::Server::kubernetes());
            })+
        }

        mod sqlite {
            $(#[test]
            fn $check() {
                super::$check(&super::Server::sqlite());
            })+
        }
    };
}

#[cfg(unix)]
use every_store;

every_store!(
    it_conforms,
    a_generator_has_ids_at_once,
    a_new_store_waits_in_case_it_lost_windows,
    a_holder_that_was_replaced_is_told,
    a_silent_holder_loses_its_node_id,
    a_resting_lease_sends_only_heartbeats,
    a_released_node_id_is_free,
    many_clients_take_different_node_ids,
    a_child_of_fork_leaves_its_parents_node_id_alone,
    a_store_that_lost_everything_repeats_no_window,
    a_wrong_clock_does_not_move_the_mark,
);

fn realm() -> Realm {
    Realm::of(Scheme::of::<Snowflake>())
}

fn node(node: u64) -> Block {
    realm().block(node, 0).unwrap()
}

/// A client of a store on which no id was ever made.
fn unused(server: &Server) -> RemoteStore {
    declared(apart(server.address()))
}

/// A client with a connection of its own, as in another process.
fn apart(address: &str) -> RemoteStore {
    let variable = ("IDGEN_TEST_CLIENT".into(), getrandom::u64().unwrap().to_string());
    Environment::new([variable], false).apply(|| RemoteStore::connect(address).unwrap())
}

/// Declares that no id was ever made on this store, and returns it.
fn declared(store: RemoteStore) -> RemoteStore {
    store.declare_unused(&realm()).unwrap();
    store
}

#[track_caller]
fn take(store: &RemoteStore, wanted: Wanted) -> Box<dyn Hold> {
    store.acquire(&realm(), wanted, &|_| ()).unwrap_or_else(|error| panic!("{error}"))
}

/// A request for a window of five seconds from now.
fn ask() -> Ask {
    Ask { from: now(), length: 5_000 }
}

fn now() -> u64 {
    realm().tick_at(SystemClock.wall()).unwrap()
}

fn pause(millis: u64) {
    SystemClock.wait(Duration::from_millis(millis));
}

fn it_conforms(server: &Server) {
    for realm in conformance::realms() {
        RemoteStore::connect(server.address()).unwrap().declare_unused(&realm).unwrap();
    }
    let kind = server.address().split(':').next().unwrap();
    if ["etcd", "zookeeper", "kubernetes"].contains(&kind) {
        conformance::store_of_equal_blocks(|| unused(server));
    } else {
        conformance::store(|| unused(server));
    }
}

fn a_generator_has_ids_at_once(server: &Server) {
    let ids = Lease::of::<Snowflake>(unused(server))
        .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())
        .unwrap();
    let made: HashSet<_> = (0..10_000).map(|_| ids.generate().unwrap()).collect();
    assert_eq!(made.len(), 10_000);
    let first = made.iter().next().unwrap().node();
    let nodes = unused(server).nodes(&realm()).unwrap();
    let own = nodes.iter().find(|state| state.block == node(first)).unwrap();
    assert_eq!((own.holder, own.process), (Some(node(first)), Some(std::process::id())));
    drop(ids);
    let nodes = unused(server).nodes(&realm()).unwrap();
    assert!(nodes.iter().all(|state| state.holder.is_none()), "a node id is still held: {nodes:?}");
}

fn a_new_store_waits_in_case_it_lost_windows(server: &Server) {
    let store = RemoteStore::connect(server.address()).unwrap();
    let events = std::sync::Mutex::new(Vec::new());
    let record_event = |event: Event| events.lock().unwrap().push(event);
    let before = now();
    let hold = store.acquire(&realm(), Wanted::Any { bits: 0 }, &record_event).unwrap();
    // A new store waits 12 s: 10 s for the longest window, 1 s for the clock skew of holders, and
    // 1 s for the clock skew of servers.
    assert!(hold.begins() >= before + 12_000 - 10, "{} after {before}", hold.begins());
    let events = events.into_inner().unwrap();
    assert!(matches!(events[0], Event::NewStore { begins: Some(_) }), "{events:?}");
    assert!(!store.declare_unused(&realm()).unwrap(), "the namespace is known");
}

fn a_holder_that_was_replaced_is_told(server: &Server) {
    let wanted = Wanted::This(node(7));
    let mut first = take(&unused(server), wanted);
    let window = first.grant(ask()).unwrap();
    let refused = unused(server).acquire(&realm(), wanted, &|_| ()).unwrap_err();
    assert!(matches!(refused, StoreError::Held { .. }), "{refused}");
    let mut second = take(&unused(server).take_over(), wanted);
    assert!(second.term() > first.term() && second.begins() >= window.end());
    let lost = first.grant(ask()).unwrap_err();
    assert!(lost.is_lost(), "{lost}");
    drop(first);
    let next = second.grant(Ask { from: 0, length: 100 }).unwrap();
    assert!(next.start() >= window.end(), "{next:?} overlaps {window:?}");
}

fn a_silent_holder_loses_its_node_id(server: &Server) {
    let wanted = Wanted::This(node(7));
    let mut first = take(&unused(server), wanted);
    let window = first.grant(ask()).unwrap();
    let impatient = unused(server).time_to_live(Duration::ZERO);
    let second = take(&impatient, wanted);
    assert!(second.begins() >= window.end());
    assert!(first.keep().is_ok(), "no heartbeat is due yet");
    assert!(first.grant(ask()).unwrap_err().is_lost());
}

fn a_released_node_id_is_free(server: &Server) {
    let (store, wanted) = (unused(server), Wanted::This(node(7)));
    assert!(!store.release(&realm(), node(7)).unwrap(), "it has no holder yet");
    let mut first = take(&store, wanted);
    let window = first.grant(ask()).unwrap();
    assert!(store.release(&realm(), node(7)).unwrap());
    assert!(take(&store, wanted).begins() >= window.end());
    assert!(first.grant(ask()).unwrap_err().is_lost());
}

/// All threads start at once, over 25 connections.
fn many_clients_take_different_node_ids(server: &Server) {
    let count = std::env::var("IDGEN_TEST_ACQUISITIONS").map_or(100, |n| n.parse().unwrap());
    let stores: Vec<_> =
        (0..25).map(|_| unused(server).time_to_live(Duration::from_secs(3_600))).collect();
    let start = Barrier::new(count);
    let acquire = |store: &RemoteStore| {
        start.wait();
        // Retry, because with this many clients a request can time out on a small machine.
        let mut tries = (0..20).map(|_| store.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ()));
        tries.find_map(Result::ok).unwrap_or_else(|| take(store, Wanted::Any { bits: 0 }))
    };
    let holds: Vec<_> = thread::scope(|scope| {
        let stores = stores.iter().cycle().take(count);
        let clients: Vec<_> = stores.map(|store| scope.spawn(|| acquire(store))).collect();
        clients.into_iter().map(|client| client.join().unwrap()).collect()
    });
    let blocks: HashSet<_> = holds.iter().map(|hold| hold.block()).collect();
    assert_eq!(blocks.len(), count);
}

fn a_wrong_clock_does_not_move_the_mark(server: &Server) {
    let (store, hour) = (unused(server), 3_600_000);
    let mut hold = take(&store, Wanted::This(node(7)));
    let first = hold.grant(ask()).unwrap();
    let behind = hold.grant(Ask { from: now() - hour, length: 100 }).unwrap();
    assert!(behind.start() >= first.end(), "{behind:?} overlaps {first:?}");
    hold.grant(Ask { from: now() + hour, length: 100 }).unwrap_err();
    assert_eq!(store.nodes(&realm()).unwrap()[0].mark, behind.end());
}

#[cfg(unix)]
fn a_child_of_fork_leaves_its_parents_node_id_alone(server: &Server) {
    // Another test's thread may hold one of SQLite's global locks during the fork.
    idgen_testkit::alone(|| fork_beside_a_hold(server));
}

#[cfg(unix)]
fn fork_beside_a_hold(server: &Server) {
    let store = unused(server);
    let mut hold = take(&store, Wanted::This(node(7)));
    let window = hold.grant(ask()).unwrap();
    let (child_store, parent_hold) = (store.clone(), &mut hold);
    let child_can_connect = !server.address().starts_with("zookeeper");
    let child = idgen_testkit::in_child(move || {
        let own = child_store.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ());
        let Ok(own) = own else {
            let message = own.unwrap_err().to_string();
            assert!(!child_can_connect && message.contains("fork"), "{message}");
            return vec![8];
        };
        let block = own.block().first();
        // Drop the copy inherited from the parent, as a real child does.
        drop(std::mem::replace(parent_hold, own));
        drop(child_store);
        vec![block.into()]
    });
    assert_ne!(child, [7]);
    let next = hold.grant(Ask { from: window.end(), length: 10 }).unwrap();
    assert_eq!(next.start(), window.end(), "the parent's connection still works");
}

fn a_store_that_lost_everything_repeats_no_window(server: &Server) {
    let store = RemoteStore::connect(server.address()).unwrap();
    assert!(store.declare_unused(&realm()).unwrap());
    let mut hold = take(&store, Wanted::This(node(7)));
    let window = hold.grant(ask()).unwrap();
    server.forget_everything();
    let lost = hold.grant(Ask { from: window.end(), length: 1_000 }).unwrap_err();
    assert!(lost.is_lost(), "{lost}");
    let next = take(&store, Wanted::This(node(7)));
    assert!(next.begins() >= window.end(), "{} is in {window:?}", next.begins());
}

/// The server carries out a renewal, but its answer is lost. The holder must later discover the
/// granted window and use it, instead of skipping it.
fn an_answer_is_lost(server: &Server) {
    let proxy = Proxy::in_front_of(server.address());
    let store = declared(RemoteStore::connect(proxy.address()).unwrap());
    let mut hold = take(&store, Wanted::This(node(7)));
    let first = hold.grant(ask()).unwrap();
    proxy.lose_answers();
    let error = hold.grant(Ask { from: first.end(), length: 1_000 }).unwrap_err();
    assert!(matches!(error, StoreError::Server { .. }), "{error}");
    proxy.pass_all();
    let mark = |store: &RemoteStore| store.nodes(&realm()).unwrap()[0].mark;
    let written = mark(&unused(server));
    let next = retry_until_granted(&mut *hold, Ask { from: first.end(), length: 1_000 });
    assert_eq!((next.start(), next.end()), (first.end(), mark(&unused(server))));
    assert!(written == first.end() || written == next.end(), "{written}");
}

/// The open connection stops delivering data, but the server accepts new connections. So the holder
/// must open a new one.
fn a_dead_connection_is_replaced(server: &Server) {
    let proxy = Proxy::in_front_of(server.address());
    let store = declared(RemoteStore::connect(proxy.address()).unwrap());
    let mut hold = take(&store, Wanted::This(node(7)));
    let first = hold.grant(ask()).unwrap();
    proxy.silence();
    let next = retry_until_granted(&mut *hold, Ask { from: first.end(), length: 1_000 });
    assert_eq!(next.start(), first.end());
}

/// Retries until a window is granted, as the keeper thread does. A holder backs off after failures.
#[track_caller]
fn retry_until_granted(hold: &mut dyn Hold, ask: Ask) -> Window {
    let mut tries = (0..300).map(|_| {
        pause(50);
        hold.grant(ask)
    });
    tries.find_map(Result::ok).unwrap_or_else(|| panic!("no window within 15 s"))
}

macro_rules! through_a_proxy {
    ($($name:ident: $check:ident on $server:ident;)+) => {
        $(#[test]
        #[ignore = "needs servers: scripts/test stores"]
        fn $name() {
            $check(&Server::$server(stringify!($name)));
        })+
    };
}

through_a_proxy! {
    postgres_answer_is_lost: an_answer_is_lost on postgres;
    mariadb_answer_is_lost: an_answer_is_lost on mariadb;
    redis_answer_is_lost: an_answer_is_lost on redis;
    zookeeper_answer_is_lost: an_answer_is_lost on zookeeper;
    etcd_answer_is_lost: an_answer_is_lost on etcd;
    postgres_connection_is_dead: a_dead_connection_is_replaced on postgres;
    mariadb_connection_is_dead: a_dead_connection_is_replaced on mariadb;
    redis_connection_is_dead: a_dead_connection_is_replaced on redis;
    etcd_connection_is_dead: a_dead_connection_is_replaced on etcd;
    zookeeper_connection_is_dead: a_dead_connection_is_replaced on zookeeper;
}
