//! Tests members on loopback, with real leases on folders of their own.

#![expect(clippy::unwrap_used, reason = "the helpers of tests")]

use core::time::Duration;
use std::collections::HashSet;
use std::io::ErrorKind;
use std::net::UdpSocket;
use std::sync::{Arc, Mutex};

use idgen_core::generator::{Builder, Generator, Shared};
use idgen_gossip::{Gossip, Settings};
use idgen_lease::{FileStore, Idle, Lease, LeaseError, Leased};
use idgen_metrics::Metrics;
use idgen_snowflake::Snowflake;
use idgen_testkit::eventually;
use tempfile::TempDir;

const SECRET: &str = "a secret for the tests";

type Ids = Leased<Shared<Snowflake>>;

/// A member with a folder whose first choice is node id 0.
struct Machine {
    gossip: Gossip,
    metrics: Metrics,
    log: Arc<Mutex<String>>,
    folder: TempDir,
}

impl Machine {
    fn new(seeds: &[&Self]) -> Self {
        Self::with(loopback().secret(SECRET), seeds)
    }

    fn with(settings: Settings, seeds: &[&Self]) -> Self {
        let (metrics, log) = (Metrics::new(), Arc::<Mutex<String>>::default());
        let lines = Arc::clone(&log);
        let settings = settings
            .seeds(seeds.iter().map(|seed| seed.gossip.address().unwrap()))
            .metrics(&metrics)
            .log(move |line| lines.lock().unwrap().push_str(line));
        Self { gossip: settings.join().unwrap(), metrics, log, folder: TempDir::new().unwrap() }
    }

    fn lease(&self, node: Option<u64>) -> Result<Ids, LeaseError> {
        let store = FileStore::new(self.folder.path())
            .first_node(0)
            .longest_window(Duration::from_millis(500));
        let lease = Lease::of::<Snowflake>(self.gossip.store(store)).when_idle(Idle::Renew);
        let lease = if let Some(node) = node { lease.node(node) } else { lease };
        lease.start(|settings| Builder::<Snowflake>::new().settings(settings).shared())
    }

    fn knows_node(&self, node: u64) -> bool {
        let others = self.gossip.status().members.into_iter().skip(1);
        others.flat_map(|it| it.holdings).any(|it| it.nodes.contains(&node) && !it.ticks.is_empty())
    }

    fn has_metric(&self, line: &str) -> bool {
        self.metrics.encode().lines().any(|it| it == line)
    }
}

fn loopback() -> Settings {
    Settings::new(([127, 0, 0, 1], 0).into())
}

fn next_id(ids: &Ids) -> idgen_core::Id<Snowflake> {
    let mut id = None;
    eventually(|| {
        id = ids.generate().ok();
        id.is_some()
    });
    id.unwrap()
}

#[test]
fn a_lease_takes_a_node_id_that_no_member_announces() {
    let first = Machine::new(&[]);
    let _held = [first.lease(None).unwrap(), first.lease(Some(1)).unwrap()];
    let second = Machine::new(&[&first]);
    eventually(|| second.knows_node(0) && second.knows_node(1));
    assert_eq!(next_id(&second.lease(None).unwrap()).node(), 2);
    assert!(second.gossip.status().conflicts.is_empty());
}

#[test]
fn leases_that_start_together_on_copies_of_one_folder_end_with_different_node_ids() {
    let first = Machine::new(&[]);
    let others = [(); 4].map(|()| Machine::new(&[&first]));
    let leases = std::thread::scope(|scope| {
        others
            .each_ref()
            .map(|it| scope.spawn(|| it.lease(None)))
            .map(|it| it.join().unwrap().unwrap())
    });
    eventually(|| leases.iter().map(|ids| next_id(ids).node()).collect::<HashSet<_>>().len() == 4);
}

#[test]
fn the_younger_takes_another_node_id_and_both_report_the_span() {
    let (older, younger) = (Machine::new(&[]), Machine::new(&[]));
    let (kept, moved) = (older.lease(None).unwrap(), younger.lease(None).unwrap());
    let suspect = u128::from(next_id(&moved));
    let _link = Machine::new(&[&older, &younger]);
    eventually(|| next_id(&moved).node() != 0);
    assert_eq!(next_id(&kept).node(), 0);
    for machine in [&older, &younger] {
        eventually(|| machine.gossip.status().conflicts.iter().any(|it| it.is_over));
        let conflict = machine.gossip.status().conflicts.remove(0);
        assert!(conflict.span.clone().unwrap().ids.unwrap().contains(&suspect));
        eventually(|| machine.log.lock().unwrap().contains(&conflict.sql().unwrap()));
        assert!(machine.has_metric(r#"idgen_collisions_detected_total{generator="snowflake"} 1"#));
        assert!(machine.has_metric("idgen_gossip_conflicts_total 1"));
    }
}

#[test]
fn a_fixed_node_id_stops_and_resumes_when_the_older_has_closed() {
    let (older, younger) = (Machine::new(&[]), Machine::new(&[]));
    let (kept, stopped) = (older.lease(Some(7)).unwrap(), younger.lease(Some(7)).unwrap());
    let _link = Machine::new(&[&older, &younger]);
    eventually(|| stopped.health().to_string().contains("announces it"));
    assert!(stopped.try_generate().is_err());
    assert!(younger.lease(Some(7)).is_err());
    let last = next_id(&kept);
    kept.close();
    assert!(next_id(&stopped) > last);
}

#[cfg(unix)]
#[test]
fn a_forked_child_is_a_member_with_a_node_id_of_its_own() {
    let (parent, other) = (Machine::new(&[]), Machine::new(&[]));
    let (ids, _held) = (parent.lease(None).unwrap(), other.lease(Some(1)).unwrap());
    let _link = Machine::new(&[&parent, &other]);
    eventually(|| parent.knows_node(1));
    let in_child = idgen_testkit::in_child(|| {
        eventually(|| parent.knows_node(0) && parent.knows_node(1));
        vec![next_id(&ids).node().into(), parent.gossip.address().unwrap().port().into()]
    });
    assert_eq!(in_child[0], 2);
    assert_ne!(in_child[1], parent.gossip.address().unwrap().port().into());
    assert_eq!(next_id(&ids).node(), 0);
    assert!(parent.gossip.status().conflicts.is_empty());
}

#[test]
fn datagrams_without_the_secret_are_dropped_and_counted() {
    let member = Machine::new(&[]);
    let outsider = Machine::with(loopback().secret("another secret, as long"), &[&member]);
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.send_to(&[0; 2_000], member.gossip.address().unwrap()).unwrap();
    eventually(|| member.has_metric(r#"idgen_gossip_dropped_total{reason="oversized"} 1"#));
    eventually(|| member.gossip.status().totals.dropped[0].1 >= 2);
    assert_eq!(member.gossip.status().members.len(), 1);
    assert_eq!(outsider.gossip.status().totals.received_bytes, 0);
    assert_eq!(member.log.lock().unwrap().matches("not signed with our secret").count(), 1);
}

#[test]
fn a_seed_may_be_a_name_and_a_dropped_member_says_farewell() {
    let first = Machine::new(&[]);
    let name = format!("localhost:{}", first.gossip.address().unwrap().port());
    let second = Machine::with(loopback().secret(format!("{SECRET}\r\n")).seeds([name]), &[]);
    eventually(|| [&first, &second].iter().all(|it| it.gossip.status().totals.members_up == 2));
    drop(second);
    eventually(|| first.gossip.status().members.len() == 1);
}

#[test]
fn wrong_settings_are_refused_without_showing_the_secret() {
    for (settings, expected) in [
        (Settings::new(([0, 0, 0, 0], 0).into()), "needs a secret"),
        (loopback().secret("hunter2"), "shorter than 16 bytes"),
        (loopback().secret(""), "shorter than 16 bytes"),
        (loopback().seeds(["ids-1"]), "a host with a port"),
        (loopback().secret(SECRET).advertise(([127, 0, 0, 1], 0).into()), "no member can reach"),
    ] {
        let (shown, error) = (format!("{settings:?}"), settings.join().unwrap_err());
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(error.to_string().contains(expected), "{error}");
        assert!(!format!("{shown} {error}").contains("hunter2") && !shown.contains("104, 117"));
    }
}
