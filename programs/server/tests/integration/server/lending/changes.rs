//! Borrowers follow a new range and a move, and count in a vote as `Ids<S>` does.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::lease::change::{Proposal, Stage, Vote};
use idgen::lease::fleet::set_range;
use idgen::store::{RemoteStore, Source};
use idgen_testkit::{Deadline, eventually};
use serde_json::Value;
use tempfile::TempDir;

use super::super::peer::Reply;
use super::{Fleet, ROUTE, Window, after, first, only_window, realm, windows};

/// Asks as a borrower does, but without pauses for whole windows. Keeps the last answer.
fn ask(fleet: &Fleet, answer: &mut Value) -> Reply {
    SystemClock.wait(Duration::from_millis(50));
    let reply = fleet.post(1, "mail", ROUTE, &after(answer));
    match reply.status {
        200 => *answer = reply.json(),
        409 => *answer = Value::Null,
        _ => {}
    }
    reply
}

/// Holds a vote while a borrower runs. Returns the vote, and the borrower's last answer.
fn vote(fleet: &Fleet, mut proposal: Proposal) -> (Vote, Value) {
    let (store, mut answer) = (fleet.store.records(), Value::Null);
    eventually(|| ask(fleet, &mut answer).status == 200);
    proposal.wait = Duration::from_secs(8);
    let mut vote = Vote::open(store, &realm(), &proposal).unwrap();
    eventually(|| ask(fleet, &mut answer).status == 200 && vote.count(store).unwrap());
    (vote, answer)
}

#[test]
fn a_borrower_outside_a_new_range_takes_another_node_id() {
    let fleet = Fleet::start("window=60s");
    let answer = fleet.lend(0, &first());
    let others = if only_window(&answer).0 < 512 { 512..=1023 } else { 0..=511 };
    let range = format!("{}-{}", others.start(), others.end());
    set_range(fleet.store.records(), range.parse().unwrap()).unwrap();
    fleet.post(0, "shop", ROUTE, &after(&answer)).assert_refused(409, "ticket_refused");
    assert!(others.contains(&only_window(&fleet.lend(0, &first())).0));
}

#[test]
fn a_borrower_gets_its_next_windows_from_the_store_that_its_fleet_has_moved_to() {
    let folder = TempDir::new().unwrap();
    let address = format!("sqlite:{}/next.db?mode=rwc&window=2s", folder.path().display());
    let fleet = Fleet::start_with("window=2s", &[("IDGEN_NEXT_STORE", &address)]);
    let (next, mut answer) = (RemoteStore::connect(&address).unwrap(), Value::Null);
    eventually(|| ask(&fleet, &mut answer).status == 200);
    next.move_from(&Source::Server(fleet.store.clone()), |_| {}).unwrap();
    let left = fleet.records();
    let ends_later = |&(.., until): &Window| left.iter().all(|(_, record)| until > record.mark);
    eventually(|| {
        ask(&fleet, &mut answer).status == 200 && windows(&answer).iter().any(ends_later)
    });
    let (node, _, until) = windows(&answer).pop().unwrap();
    let moved = next.records().contents(realm().namespace()).unwrap().unwrap();
    assert!(moved.nodes.iter().any(|it| (it.first, it.record.mark) == (node, until)), "{moved:?}");
    assert_eq!(fleet.records(), left);
}

#[test]
#[ignore = "waits for a fence: scripts/test serve"]
fn a_borrower_follows_a_vote_on_the_range_without_a_gap() {
    let fleet = Fleet::start("window=6s");
    let mut proposal = Proposal::default();
    proposal.nodes = Some("100-199".parse().unwrap());
    let (vote, mut answer) = vote(&fleet, proposal);
    assert_eq!((vote.in_favour(), vote.voters().len()), (3, 3));
    assert_eq!(vote.decide(fleet.store.records(), false).unwrap(), Stage::Committed);
    let (fence, deadline) = (realm().tick_at(vote.configuration().at).unwrap(), Deadline::start());
    let mut lent = windows(&answer);
    while lent.last().is_none_or(|&(.., until)| until <= fence) {
        deadline.check();
        assert_eq!(ask(&fleet, &mut answer).status, 200);
        lent = windows(&answer);
    }
    match lent[..] {
        [(.., end), (100..=199, start, _)] => assert_eq!((end, start), (fence, fence)),
        [(100..=199, ..)] => {} // The old node id was in the range, and was taken again.
        _ => panic!("{answer}"),
    }
    eventually(|| SystemClock.wall() > vote.configuration().at);
    assert!(matches!(only_window(&fleet.lend(0, &first())), (100..=199, from, _) if from >= fence));
}

#[test]
#[ignore = "waits for a fence: scripts/test serve"]
fn a_borrower_votes_against_a_layout_and_stops_at_its_fence() {
    let fleet = Fleet::start("window=4s");
    let mut proposal = Proposal::default();
    proposal.layout = Some("40:13:10".parse().unwrap());
    let (vote, mut answer) = vote(&fleet, proposal);
    assert_eq!((vote.in_favour(), vote.voters().len()), (2, 3));
    assert_eq!(vote.decide(fleet.store.records(), true).unwrap(), Stage::Committed);
    let fence = realm().tick_at(vote.configuration().at).unwrap();
    eventually(|| ask(&fleet, &mut answer).status != 200);
    ask(&fleet, &mut answer).assert_refused(410, "changed its layout");
    assert!(windows(&answer).iter().all(|&(.., until)| until == fence), "{answer}");

    let mut restarted = Value::Null;
    eventually(|| ask(&fleet, &mut restarted).status == 200);
    assert_eq!(restarted["layout"]["sequence_mask"], "3ff");
}
