//! Tests the protocol on a simulated network.

use idgen_core::{Name, Scheme};
use idgen_lease::Realm;
use proptest::collection::vec;
use proptest::prelude::*;

use super::network::{Network, REALM};
use super::*;
use crate::Conflict;
use crate::envelope::MAX_DATAGRAM;

#[track_caller]
fn only_conflict(network: &Network, host: usize) -> Conflict {
    let mut conflicts = network.status(host).conflicts;
    assert_eq!(conflicts.len(), 1, "{conflicts:?}");
    conflicts.remove(0)
}

fn is_barred(network: &Network, host: usize) -> bool {
    let ledger = &network.hosts[host].protocol.ledger;
    let now = network.now(host);
    ledger.barred_by(&ledger.announced(now)[0], now).is_some()
}

/// Four members. Hosts 1 and 3 have had node id 7 for 30 s, on the two sides of a partition.
fn partitioned() -> Network {
    let mut network = Network::of(4);
    (network.hosts[2].side, network.hosts[3].side) = (1, 1);
    network.take(1, REALM, 7);
    network.run(1);
    network.take(3, REALM, 7);
    network.run(30);
    assert_eq!(network.status(1).totals.members_down, 2);
    network
}

fn heal(network: &mut Network) {
    network.hosts.iter_mut().for_each(|host| host.side = 0);
    network.run(2);
}

#[test]
fn after_a_partition_the_younger_yields_and_both_report_one_span() {
    let mut network = partitioned();
    let healed = network.tick(3);
    heal(&mut network);

    let older = only_conflict(&network, 1);
    let younger = only_conflict(&network, 3);
    assert!(!older.has_yielded && younger.has_yielded && older.is_over && younger.is_over);
    assert_eq!(older.span, younger.span);
    let ticks = older.span.unwrap().ticks;
    assert!(ticks.start == healed - 30_000 + 20 && ticks.end > healed + 2_000, "{ticks:?}");

    network.run(5);
    assert!((0..4).all(|host| network.status(host).totals.members_up == 4));
    for host in [1, 3] {
        let news = &network.hosts[host].protocol.ledger.news;
        assert_eq!(news.iter().filter(|item| item.is_collision).count(), 1);
    }
}

#[test]
fn the_span_has_the_ticks_of_a_younger_member_whose_clock_is_ahead() {
    let mut network = partitioned();
    network.hosts[3].clock_ahead_millis = 60_000;
    network.run(1);
    let used = network.tick(3);
    heal(&mut network);
    assert!(only_conflict(&network, 1).span.unwrap().ticks.contains(&used));
}

#[test]
fn a_third_member_reports_for_one_that_crashed_during_the_partition() {
    let mut network = partitioned();
    let crashed = network.tick(3);
    network.start(3);
    network.run(5);
    heal(&mut network);
    let conflict = only_conflict(&network, 1);
    assert!(!conflict.has_yielded && conflict.span.unwrap().ticks.contains(&crashed));
}

#[test]
fn a_node_id_that_was_given_back_during_the_partition_is_still_reported() {
    let mut network = partitioned();
    let reached = network.tick(3);
    network.hosts[3].protocol.ledger.end(1, reached);
    for _failed_start in 0..20 {
        let serial = network.take(3, REALM, 8);
        network.hosts[3].protocol.ledger.end(serial, 0);
    }
    heal(&mut network);
    network.run(2);
    assert_eq!(only_conflict(&network, 3).span.unwrap().ticks.end, reached);
    assert_eq!(only_conflict(&network, 1).span.unwrap().ticks.end, reached);
}

#[test]
fn the_younger_stays_stopped_until_the_older_has_ended_its_claim() {
    let mut network = partitioned();
    heal(&mut network);

    network.hosts[1].side = 1;
    network.run(30);
    assert!(is_barred(&network, 3), "silence is no proof");

    heal(&mut network);
    network.hosts[1].protocol.ledger.end(1, u64::MAX);
    network.run(1);
    assert!(is_barred(&network, 3), "the older member's window has not ended");
    network.run(2);
    assert!(!is_barred(&network, 3));
}

#[test]
fn a_newcomer_without_a_window_yields_even_if_its_clock_is_behind() {
    let mut network = Network::of(2);
    network.take(0, REALM, 7);
    network.run(1);
    network.hosts[1].clock_ahead_millis = -3_600_000;
    network.take(1, REALM, 7);
    network.hosts[1].renewed.clear();
    network.run(1);
    let older = only_conflict(&network, 0);
    let younger = only_conflict(&network, 1);
    assert_eq!((older.has_yielded, younger.has_yielded), (false, true));
    assert_eq!((older.span, younger.span), (None, None));
}

#[test]
fn the_next_holder_in_the_same_store_is_no_conflict() {
    let mut network = Network::of(3);
    network.take(1, REALM, 7);
    network.run(5);
    // The holder gives back the rest of its window, and its last report is lost.
    network.hosts[1].side = 1;
    network.hosts[2].clock_ahead_millis = -500;
    network.take(2, REALM, 7);
    network.run(20);
    assert!(network.status(2).conflicts.is_empty());
}

#[test]
fn a_replayed_answer_stops_no_later_claim() {
    let mut network = Network::of(2);
    network.take(0, REALM, 7);
    network.run(1);

    let now = network.now(1);
    let older = network.hosts[0].protocol.identity().id;
    network.hosts[1].protocol.visit(older, now);
    let (_, question) = network.hosts[1].protocol.outbox.pop().unwrap();
    network.hosts[0].protocol.outbox.clear();
    network.hosts[0].protocol.receive(&question, now).unwrap();
    let (_, answer) = network.hosts[0].protocol.outbox.remove(0);

    network.hosts[0].side = 1;
    network.take(1, REALM, 7);
    assert_eq!(network.hosts[1].protocol.receive(&answer, now), Ok(()));
    assert_eq!(network.hosts[1].protocol.receive(&answer, now), Err(Dropped::Replayed));
    assert!(network.status(1).conflicts.is_empty());

    // A restarted process has not seen the counter, but the answer is for its predecessor.
    network.start(1);
    network.take(1, REALM, 7);
    assert_eq!(network.hosts[1].protocol.receive(&answer, now), Ok(()));
    assert!(network.status(1).conflicts.is_empty());
}

#[test]
fn another_namespace_or_layout_is_another_id_space() {
    let mut network = Network::of(3);
    let wider = Scheme { layout: "41:11:11".parse().unwrap(), ..*REALM.scheme() };
    network.take(0, REALM, 7);
    network.take(1, REALM.named(Name::new("orders")), 7);
    network.take(2, Realm::of(wider), 7);
    network.run(5);
    assert!((0..3).all(|host| network.status(host).conflicts.is_empty()));
    let mixed = [0, 1, 2].map(|host| network.status(host).totals.mixed_namespaces.join(""));
    assert_eq!(mixed, ["snowflake", "", "snowflake"]);
}

#[test]
fn every_member_sees_which_clock_is_off() {
    let mut network = Network::of(5);
    network.hosts[3].clock_ahead_millis = 200;
    network.run(6);
    for member in (0..5).flat_map(|host| network.status(host).members) {
        let (offset, uncertainty) = member.clock.unwrap();
        let expected = if member.address.port() == 3 { 0.2 } else { 0.0 };
        assert!((offset - expected).abs() <= uncertainty && uncertainty < 0.05, "{member:?}");
    }
}

#[test]
fn a_restarted_seed_is_found_again_and_replaces_its_predecessor() {
    let mut network = Network::of(4);
    network.start(0);
    network.run(4);
    assert!((0..4).all(|host| network.status(host).members.len() == 4));
    assert!((0..4).all(|host| network.status(host).totals.members_up == 4));
}

#[test]
fn a_member_that_leaves_is_not_listed_and_one_that_crashes_is_forgotten() {
    let mut network = Network::of(3);
    let now = network.now(1);
    network.hosts[1].protocol.leave(now);
    network.hosts[2].side = 1;
    network.run(30);
    let totals = network.status(0).totals;
    assert_eq!((totals.members_up, totals.members_down), (1, 1));
    network.run(MEMORY.as_secs());
    assert!(network.hosts[0].protocol.peers.all.is_empty());
}

#[test]
fn a_long_report_arrives_in_datagrams_that_fit() {
    let mut network = Network::of(2);
    (0..60).for_each(|node| _ = network.take(0, REALM, node));
    network.run(1);
    assert_eq!(network.status(1).members[1].holdings.len(), 60);
    let now = network.now(0);
    let protocol = &mut network.hosts[0].protocol;
    protocol.leave(now);
    assert!(protocol.outbox.len() > 3);
    assert!(protocol.outbox.iter().all(|(_, datagram)| datagram.len() <= MAX_DATAGRAM));
}

/// Prints the figures from which the crate's README extrapolates.
#[test]
#[cfg(target_os = "linux")]
#[ignore = "takes minutes: scripts/test --thorough gossip"]
fn traffic_stops_growing_at_a_hundred_members() {
    let nanos_run = || {
        let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
        text.split(' ').next().unwrap().parse::<u64>().unwrap()
    };
    let sent =
        |network: &Network| network.hosts.iter().map(|host| host.protocol.sent_bytes).sum::<u64>();

    let [_, hundred, twice] = [30, 100, 200].map(|size| {
        let mut network = Network::default();
        for host in 0..size {
            network.start(host);
            network.take(host, REALM, host as u64);
        }
        while network.hosts.iter().any(|host| host.protocol.peers.up().count() < size - 1) {
            network.run(1);
        }
        network.run(20);

        let before = sent(&network);
        let began = nanos_run();
        network.run(10);
        let each = |total: u64| total / 10 / size as u64;
        let bytes = each(sent(&network) - before);
        let micros = each(nanos_run() - began) / 1_000;
        println!("each of {size} simulated members, a second: {bytes} bytes sent, {micros} µs");
        bytes
    });
    assert!(twice < hundred * 5 / 4);
}

proptest! {
    /// Changes real messages and signs them again, so that they reach the parsers and the ledger.
    #[test]
    fn prop_no_signed_bytes_cause_a_panic(
        changes in vec((any::<usize>(), vec(prop_oneof![any::<u8>(), Just(255)], 0..10), 0..3_usize), 0..4),
    ) {
        let mut network = Network::default();
        for host in 0..2 {
            network.start(host);
            network.take(host, REALM, 7);
        }
        let mut opener = Envelopes::new(1, &[]);
        let mut signer = Envelopes::new(2, &[]);
        let mut delivered = 0;
        for turn in 0..8 {
            let from = turn % 2;
            let to = 1 - turn % 2;
            let now = network.now(0);
            let window = idgen_core::Window::new(1, 1 << 40).unwrap();
            network.hosts[from].protocol.ledger.extend(1, window);
            network.hosts[from].protocol.advance(now);
            for (_, datagram) in core::mem::take(&mut network.hosts[from].protocol.outbox) {
                let mut body = opener.open(&datagram, now.monotonic).unwrap().to_vec();
                for (place, bytes, removed) in &changes {
                    let place = place % (body.len() + 1);
                    body.splice(place..body.len().min(place + removed), bytes.iter().copied());
                }
                let receiver = &mut network.hosts[to].protocol;
                let changed = receiver.receive(&signer.seal(&body), now);
                prop_assert!(matches!(changed, Ok(()) | Err(Dropped::Malformed)));
                let _ = receiver.receive(&datagram, now);
                delivered += 1;
            }
            network.status(to).conflicts.iter().for_each(|conflict| drop(conflict.to_string()));
        }
        prop_assert!(delivered >= 4);
    }
}
