//! Which models hold, and which must have a counterexample.

use idgen_models::{Clocks, Clones, Lease, Part, Remote, StoreRule, Verdict, Windows, check};

const TWICE: &str = "never twice";

fn holds(name: &str, verdict: &Verdict) {
    println!("{name}: {verdict}");
    assert!(verdict.violated.is_empty(), "{name}: {verdict}");
    assert!(verdict.states > 50, "{name}: so few states are no model");
}

/// Asserts that the model is violated, and that its shortest counterexample has `steps` steps.
fn violated(name: &str, verdict: &Verdict, steps: usize) {
    println!("{name}: {verdict}");
    let run = verdict.counterexample(TWICE).unwrap_or_else(|| panic!("{name} holds: {verdict}"));
    assert_eq!(run.lines().count(), steps, "{name}: the shortest counterexample has changed");
    assert!(run.lines().last().is_some_and(|step| step.contains(" issues tick ")), "{name}: {run}");
}

const LEASE: Lease = Lease { last_tick: 6, time_to_live: 2, drift: 1 };

/// A plain lease allows duplicates even if clocks are perfect, checks are atomic and no message is
/// lost. The first holder runs ahead of the clock, and issues a tick that lies after the end of its
/// lease. The next holder then issues the same tick.
#[test]
fn model_a_lease_is_violated_under_perfect_clocks_where_ids_run_ahead() {
    violated("lease", &check(LEASE), 7);
}

#[test]
fn model_it_is_running_ahead_that_violates_the_lease() {
    holds("lease without drift", &check(Lease { drift: 0, ..LEASE }));
}

#[test]
fn model_windows_hold_under_arbitrary_clocks_crashes_pauses_and_lost_replies() {
    holds("windows", &check(Windows::SOUND));
}

#[test]
fn model_a_mark_written_after_the_reply_is_violated() {
    let rule = StoreRule::MarkAfterReply;
    violated("mark after reply", &check(Windows { rule, ..Windows::SOUND }), 9);
}

#[test]
fn model_a_store_that_trusts_its_clock_is_violated() {
    let rule = StoreRule::ClockAlone;
    violated("clock alone", &check(Windows { rule, ..Windows::SOUND }), 8);
}

const MAX_AHEAD: u8 = 1;

/// Checks a model in which the store loses its data once, and then grants only windows that start
/// at least `wait` ticks after the loss. The store's clock never goes back.
fn after_loss(wait: u8) -> Verdict {
    let clocks = Clocks::StoreForward { max_ahead: MAX_AHEAD };
    check(Windows { ticks: 7, clocks, loss: Some(wait), ..Windows::SOUND })
}

/// A store that loses its data forgets the windows that it has granted. Such a window can start up
/// to `MAX_AHEAD` ticks ahead of the store's clock. So the store must skip `MAX_AHEAD` ticks plus
/// the length of one window. The test also checks that one tick less is not enough.
#[test]
fn model_after_data_loss_windows_hold_if_the_store_waits_long_enough() {
    let enough = MAX_AHEAD + Windows::SOUND.length;
    holds("data loss, enough waiting", &after_loss(enough));
    let verdict = after_loss(enough - 1);
    violated("data loss, a tick too little", &verdict, 10);
    let verdict = after_loss(0);
    violated("data loss, no waiting", &verdict, 9);
}

/// A machine is cloned in the middle of a window, and does not notice. Both copies can then issue
/// the rest of that window, but no tick outside the window may be issued twice.
#[test]
fn model_a_clone_inside_a_window_is_violated_within_that_window() {
    let clones = Clones::Unnoticed;
    let verdict = check(Windows { ticks: 4, clones, ..Windows::SOUND });
    violated("clone", &verdict, 6);
    let inside = "twice in the cloned window alone";
    assert_eq!(verdict.counterexample(inside), None, "{verdict}");
    holds("clone, noticed", &check(Windows { clones: Clones::Noticed, ..Windows::SOUND }));
}

/// No tick is granted twice, in whatever order these events happen: clients pause, answers are
/// lost, a replica is promoted, the namespace is lost, and the node id is released or taken over.
#[test]
fn model_remote_windows_hold_though_the_store_forgets() {
    holds("remote", &check(Remote::SOUND));
}

#[test]
fn thorough_model_remote_windows_of_every_length_hold() {
    let model = Remote { all_windows: true, ..Remote::SOUND };
    holds("remote, windows of every length", &check(model));
}

/// Runs long enough for two failovers instead of one.
#[test]
fn thorough_model_remote_windows_hold_through_two_failovers() {
    holds("remote, two failovers", &check(Remote { last_tick: 2, ..Remote::SOUND }));
}

#[test]
fn thorough_model_remote_windows_hold_though_requests_arrive_late_and_twice() {
    holds("remote, late requests", &check(Remote { delays: true, ..Remote::SOUND }));
}

/// Leaves the safeguard `part` out of the protocol, and asserts that a tick is then granted twice.
/// The shortest counterexample must have `steps` steps.
fn is_needed(part: Part, steps: usize) {
    let verdict = check(Remote { without: Some(part), ..Remote::SOUND });
    println!("remote, without {part:?}: {verdict}");
    let run = verdict.counterexample(TWICE).unwrap_or_else(|| panic!("{part:?} is not needed"));
    assert_eq!(run.lines().count(), steps, "the shortest counterexample has changed");
}

#[test]
fn model_remote_windows_need_a_comparison_with_the_record() {
    is_needed(Part::Comparison, 8);
}

#[test]
fn model_remote_windows_need_a_comparison_of_the_mark() {
    is_needed(Part::Mark, 10);
}

#[test]
fn model_remote_windows_need_a_stamp_for_each_acquisition() {
    is_needed(Part::Stamp, 8);
}

#[test]
fn model_remote_windows_need_writes_that_name_the_incarnation() {
    is_needed(Part::Incarnation, 9);
}

/// The server's name alone does not reveal every loss, because a namespace can be lost and created
/// again on the same server. Only a new random token shows that this has happened.
#[test]
fn model_remote_windows_need_a_token_beside_the_name_of_the_server() {
    is_needed(Part::Token, 9);
}

#[test]
fn model_remote_windows_need_a_bound_on_their_end() {
    is_needed(Part::End, 9);
}

#[test]
fn model_remote_windows_need_a_wait_after_a_failover() {
    is_needed(Part::Wait, 9);
}

/// After a failover, new windows must begin past all windows that the store may have forgotten.
/// Enforcing this only on a record's first write is not enough. That write may release the node id,
/// and the next window would then be granted without the check.
#[test]
fn model_remote_windows_need_a_wait_for_more_than_the_first_write() {
    is_needed(Part::EveryWindow, 11);
}

#[test]
fn model_remote_windows_need_each_margin_of_the_wait() {
    is_needed(Part::LongestWindow, 9);
    is_needed(Part::MaxSkew, 9);
    is_needed(Part::ServerSkew, 9);
}
