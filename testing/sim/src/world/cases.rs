//! Scripted cases of moves and votes that random worlds reach only rarely.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_lease::change::{Proposal, Stage, Vote, status};
use idgen_lease::fleet::{Door, Nodes, Records};
use idgen_lease::moving::{self, StorePair};
use idgen_lease::remote::Client;
use idgen_lease::{Ask, FileStore, Store, StoreError, Wanted};
use idgen_testkit::SplitMix64;

use super::World;
use crate::Place;
use crate::disk::SimDisk;
use crate::environment::Environment;
use crate::story::Story;
use crate::time::HostClock;

/// The key of the note that holds the fleet's record.
const FLEET: &str = "fleet";

/// A world with three empty servers, in which nothing has happened.
fn servers() -> Environment {
    let mut worlds = (0..).map(|seed| World::new(Place::Server, seed, None).env);
    worlds.find(|env| env.story == Story::Moves).unwrap()
}

/// Clients for the source and the target, in one process.
fn clients(env: &Environment, disk: &SimDisk) -> [Client; 2] {
    let time = Arc::new(HostClock::new(Arc::clone(&env.true_time))) as _;
    [0, 1].map(|site| env.client(site, disk, &time, false).unwrap())
}

fn run_move(env: &Environment, disk: &SimDisk) -> Result<(), StoreError> {
    let [source, target] = clients(env, disk);
    moving::run(&source, &target, || Ok(())).map(drop)
}

fn empty(env: &Environment, site: usize) {
    env.cluster(site).unwrap().lose(&mut SplitMix64::new(0));
}

#[test]
fn a_target_waits_for_the_windows_of_a_source_that_was_emptied() {
    let env = servers();
    let (realm, [source, target]) = (env.realm(), clients(&env, &env.disk()));
    assert!(source.declare_unused(&realm).unwrap() && target.declare_unused(&realm).unwrap());
    let wanted = Wanted::This(realm.block(7, 0).unwrap());
    let mut hold = source.acquire(&realm, wanted, &|_| ()).unwrap();
    let from = realm.tick_at(env.true_time.unix_time()).unwrap();
    let window = hold.grant(Ask { from, length: 100 }).unwrap();
    empty(&env, 0);
    run_move(&env, &env.disk()).unwrap();
    assert!(target.acquire(&realm, wanted, &|_| ()).unwrap().begins() >= window.end());
}

#[test]
fn a_process_follows_though_the_source_forgot_the_seal_that_it_saw() {
    let env = servers();
    let [source, target] = clients(&env, &env.disk());
    for calls in (0..).take_while(|_| source.fleet().unwrap().door == Door::Open) {
        let disk = env.disk();
        disk.faults().crash_in = Some(calls);
        run_move(&env, &disk).unwrap_err();
    }
    let following = StorePair::new(Arc::new(source), target);
    assert!(following.is_sealed().unwrap() && following.follow().is_err());
    empty(&env, 0);
    run_move(&env, &env.disk()).unwrap();
    assert!(following.follow().unwrap());
}

#[test]
fn a_move_can_be_run_again_if_the_target_was_emptied_during_the_copy() {
    let env = servers();
    let [source, target] = clients(&env, &env.disk());
    let copy_more = || {
        empty(&env, 1);
        Ok::<_, StoreError>(())
    };
    moving::run(&source, &target, copy_more).unwrap_err();
    run_move(&env, &env.disk()).unwrap();
}

/// `idgen store init` would declare the namespace unused, and its ids would begin without a wait.
#[test]
fn a_move_to_a_target_that_was_emptied_since_advises_no_init() {
    let env = servers();
    run_move(&env, &env.disk()).unwrap();
    empty(&env, 1);
    let error = run_move(&env, &env.disk()).unwrap_err().to_string();
    assert!(error.contains("has moved to") && !error.contains("init"), "{error}");
}

/// The target may have lost a part of the copy. No check can cover the two calls that open it.
#[test]
fn a_move_fails_if_the_target_fails_over_before_it_opens() {
    let mut outcomes = Vec::new();
    for calls in 0..100 {
        let (env, has_failed_over) = (servers(), Arc::new(AtomicBool::new(false)));
        let (disk, [source, target]) = (env.disk(), clients(&env, &env.disk()));
        source.declare_unused(&env.realm()).unwrap();
        let (inner, flag) = (env.clone(), Arc::clone(&has_failed_over));
        let fail_over = move || {
            if target.fleet().unwrap().door != Door::Open {
                inner.cluster(1).unwrap().restart(&mut SplitMix64::new(0));
                flag.store(true, Ordering::Relaxed);
            }
        };
        disk.faults().interlude = Some((calls, Box::new(fail_over)));
        let is_moved = run_move(&env, &disk).is_ok();
        outcomes.extend(has_failed_over.load(Ordering::Relaxed).then_some(is_moved));
    }
    let before_opening = &outcomes[..outcomes.len() - 2];
    assert!(before_opening.len() > 10 && !before_opening.contains(&true), "{outcomes:?}");
}

/// A lease does not retry its start, so neither call may fail, wherever the move ends.
#[test]
fn a_process_that_starts_during_a_move_waits_for_its_first_window() {
    for calls in 0..20 {
        let env = servers();
        let (realm, disk) = (env.realm(), env.disk());
        let [source, target] = clients(&env, &disk);
        source.declare_unused(&realm).unwrap();
        let inner = env.clone();
        let move_now = move || run_move(&inner, &inner.disk()).unwrap();
        disk.faults().interlude = Some((calls, Box::new(move_now)));
        let following = StorePair::new(Arc::new(source), target);
        let mut hold = following.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
        let now = || realm.tick_at(env.true_time.unix_time()).unwrap();
        while now() < hold.begins() {
            env.true_time.wait(Duration::from_secs(1));
        }
        hold.grant(Ask { from: now(), length: 100 }).unwrap();
    }
}

#[test]
fn a_process_with_the_address_of_the_target_waits_for_the_end_of_the_move() {
    let env = servers();
    let (realm, disk) = (env.realm(), env.disk());
    let [source, target] = clients(&env, &disk);
    begin_move(&source, &target);
    let acquire = || target.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).map(drop);
    assert!(acquire().unwrap_err().to_string().contains("not complete"));
    let inner = env.clone();
    let finish = move || run_move(&inner, &inner.disk()).unwrap();
    disk.faults().interlude = Some((10, Box::new(finish)));
    acquire().unwrap();
}

#[test]
fn a_folder_with_a_next_store_keeps_its_answers_to_a_lease() {
    let env = servers();
    let (realm, [_, target]) = (env.realm(), clients(&env, &env.disk()));
    let time = Arc::new(HostClock::new(Arc::clone(&env.true_time)));
    let folder = FileStore::on("/state", env.disk(), time);
    let heartbeat = target.terms.time_to_live / 4;
    let following = StorePair::new(Arc::new(folder.clone()), target.clone());
    assert!(following.on_jump() == folder.on_jump() && folder.on_jump() != target.on_jump());
    let hold = following.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    assert!(!hold.keep_period().is_zero() && hold.keep_period() < heartbeat);
}

/// Interrupts a move from site 0 after it has closed this target.
fn begin_move(source: &Client, target: &Client) {
    let interrupt = || Err(StoreError::fleet("test", "is killed"));
    moving::run(source, target, interrupt).unwrap_err();
}

#[test]
fn a_move_can_be_run_again_if_the_target_fell_back_to_an_earlier_attempt() {
    let env = servers();
    let [source, target] = clients(&env, &env.disk());
    begin_move(&source, &target);
    let earlier = target.note(FLEET).unwrap().unwrap();
    empty(&env, 1);
    run_move(&env, &env.disk()).unwrap();
    let open = target.note(FLEET).unwrap();
    assert!(target.replace_note(FLEET, open.as_deref(), &earlier).unwrap());
    run_move(&env, &env.disk()).unwrap();
    assert_eq!(target.fleet().unwrap().door, Door::Open);
}

#[test]
fn a_target_stays_closed_if_the_fleet_has_moved_to_another() {
    let env = servers();
    let [source, first] = clients(&env, &env.disk());
    let time = Arc::new(HostClock::new(Arc::clone(&env.true_time))) as _;
    let second = env.client(2, &env.disk(), &time, false).unwrap();
    // The attempt on the first target comes last, so its address is in the seal.
    let abandon = || {
        begin_move(&source, &first);
        Ok::<_, StoreError>(())
    };
    moving::run(&source, &second, abandon).unwrap();
    let error = run_move(&env, &env.disk()).unwrap_err().to_string();
    assert!(error.contains("has moved to store2"), "{error}");
    assert_ne!(first.fleet().unwrap().door, Door::Open);
}

#[test]
fn a_vote_recovers_from_a_loss_at_any_call_of_its_proposal() {
    for calls in 0..20 {
        let env = servers();
        let (realm, disk) = (env.realm(), env.disk());
        let [operator, _] = clients(&env, &disk);
        operator.declare_unused(&realm).unwrap();
        let inner = env.clone();
        disk.faults().interlude = Some((calls, Box::new(move || empty(&inner, 0))));
        let mut proposal = Proposal::default();
        proposal.nodes = Some(Nodes::Range(0, 13));
        let vote = Vote::open(&operator, &realm, &proposal);
        disk.faults().interlude = None;

        let stage = || {
            let [stranger, _] = clients(&env, &env.disk());
            stranger.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
            status(&stranger, &realm).unwrap().change.map(|change| change.stage)
        };
        stage();
        let Ok(mut vote) = vote else { continue };
        vote.count(&operator).unwrap();
        assert_eq!(stage(), Some(Stage::Voting), "after {calls} calls");
    }
}
