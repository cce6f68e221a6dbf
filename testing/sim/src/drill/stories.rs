//! Stories in which a drill has failed. A seed tells another story once the drill changes.

use idgen_core::UnixTime;
use idgen_lease::change::{self, Proposal, Stage, Vote};
use idgen_lease::fleet::Reserve;
use idgen_store::recovery::{Claims, Recovery, Role, Step};

use idgen_lease::{Store, Wanted};
use idgen_range::{Options, Sequences};
use idgen_store::Setup;

use super::numbers::Mishap;
use super::*;
use crate::time::nanos;

/// Plays a story in a running fleet with a lender. `options` are those of the store's address.
fn play(options: &str, story: impl FnOnce(&mut Drill) -> Outcome) {
    play_in(Drill::new(0), options, story);
}

fn play_in(mut drill: Drill, options: &str, story: impl FnOnce(&mut Drill) -> Outcome) {
    let all = || {
        let address = format!("{}?{options}", drill.new_store());
        drill.set_up(&address, None)?;
        drill.window = drill.store()?.records().named_terms().window.unwrap_or(drill.window);
        drill.scale_up()?;
        drill.settle()?;
        story(&mut drill)?;
        drill.settle()
    };
    at_once(all).unwrap_or_else(|why| panic!("{}\nviolated: {why}", drill.trace.join("\n")));
}

impl Drill {
    fn vote_for_window(&mut self, window: Duration) -> Outcome {
        let (store, mut proposal) = (self.store()?, Proposal::default());
        proposal.window = Some(window);
        let new = self.hold_vote(store.records(), &realm(0), &proposal)?.ok_or("it is aborted")?;
        self.change_address(store.address_to_deploy()?);
        self.pass(self.time_until(new.at) + 20 * STEP)
    }

    /// Votes for 100 s, and restores a backup from before. No running process reaches the store.
    fn forget_a_longer_window(&mut self) -> Outcome {
        let backup = self.home().backup();
        self.vote_for_window(100 * STEP)?;
        self.cut_off();
        self.home().load_backup(&backup, false);
        self.expect_a_loss();
        Ok(())
    }

    /// Votes for 4 s instead of 30 s, and restores a backup from before. The processes write the vote back.
    fn write_a_shorter_window_back(&mut self) -> Outcome {
        let backup = self.home().backup();
        self.vote_for_window(4 * STEP)?;
        self.home().load_backup(&backup, false);
        self.expect_a_loss();
        self.recover(Mishap::Loss)?;
        self.pass(90 * STEP)
    }

    /// Starts a borrower for each node id, and waits for the end of all forgotten windows.
    fn take_all_node_ids(&mut self) -> Outcome {
        self.scale_up()?;
        for _ in 0..32 {
            self.start_borrower()?.excused_until = Duration::MAX;
        }
        self.lenders.borrowers.iter_mut().for_each(|it| it.excused_until = Duration::MAX);
        self.pass(110 * STEP)?;
        let now = self.true_time.now();
        let served = self.lenders.borrowers.iter().filter(|it| it.app.served == now).count();
        ensure(served > 20, || format!("only {served} borrowers make ids"))
    }

    /// The seconds until a namespace grants windows again.
    fn wait_of(&self, space: usize) -> Outcome<u64> {
        let contents = self.store()?.records().contents(realm(space).namespace())?;
        let contents = contents.ok_or("no records")?;
        let end = contents.last_loss.ok_or("no loss")?.as_nanos() + nanos(contents.reach);
        Ok((self.time_until(UnixTime::from_nanos(end)) + STEP / 2).as_secs())
    }

    /// The longest time in which a process has made no id, during `time`.
    fn longest_pause(&mut self, time: Duration) -> Outcome<Duration> {
        let mut longest = Duration::ZERO;
        for _ in 0..time.as_secs() {
            self.tick()?;
            let borrowers = self.lenders.borrowers.iter().map(|it| &it.app);
            let served = self.apps.iter().chain(borrowers).map(|app| app.served).min();
            longest = longest.max(self.true_time.now() - served.ok_or("no process")?);
        }
        Ok(longest)
    }

    fn borrowed_nodes(&self) -> Vec<Option<u64>> {
        let node = |app: &App| Some(app.ids()?.held()?.0.first());
        self.lenders.borrowers.iter().map(|it| node(&it.app)).collect()
    }
}

#[test]
fn a_recovery_waits_for_the_window_of_a_forgotten_vote() {
    play("window=20s", |drill| {
        drill.forget_a_longer_window()?;
        drill.recover(Mishap::Loss)?;
        assert_eq!((drill.wait_of(0)?, drill.wait_of(1)?), (102, 102));
        drill.take_all_node_ids()
    });
}

#[test]
fn a_recovery_takes_a_longer_window_than_its_address_names() {
    play("window=20s", |drill| {
        let recovery = Recovery::examine(&Source::Server(drill.store()?), Role::Same)?;
        let recovery = recovery.assume_window(50 * STEP);
        assert_eq!(recovery.window(), Some(50 * STEP));
        recovery.run(&drill.answers()?)?;
        drill.window = 50 * STEP;
        drill.expect_a_loss();
        assert_eq!(drill.wait_of(0)?, 52);
        Ok(())
    });
}

#[test]
fn a_later_process_raises_the_wait_from_the_time_of_the_loss() {
    play("window=20s", |drill| {
        drill.forget_a_longer_window()?;
        let mut older = drill.start(0, &drill.older, false)?;
        older.run(drill.true_time.now());
        assert_eq!(drill.wait_of(0)?, 22);
        older.network.kill();
        for left in [101, 100] {
            drill.tick()?;
            drill.start(0, &drill.address, false)?.run(drill.true_time.now());
            assert_eq!(drill.wait_of(0)?, left);
        }
        drill.take_all_node_ids()
    });
}

#[test]
fn a_vote_in_one_namespace_does_not_lengthen_the_wait_of_another_after_a_restart() {
    play("", |drill| {
        drill.vote_for_window(100 * STEP)?;
        drill.home().replace(0);
        drill.expect_a_loss();
        drill.scale_up()?;
        drill.tick()?;
        assert!((11..=12).contains(&drill.wait_of(1)?));
        Ok(())
    });
}

#[test]
fn a_proxy_that_caches_answers_repeats_no_id() {
    play("", |drill| {
        drill.lenders.network().is_cached = true;
        (0..3).try_for_each(|_| drill.start_borrower().map(drop))?;
        drill.excuse_a_wait();
        drill.pass(15 * STEP)?;
        drill.lenders.network().is_cached = false;
        Ok(())
    });
}

#[test]
fn a_jump_of_the_stores_clock_pauses_no_borrower() {
    play("", |drill| {
        drill.home().jump_clock(86_400 * STEP, true);
        drill.pass(8 * STEP)?;
        drill.home().heal();
        drill.pass(20 * STEP)
    });
}

#[test]
fn borrowers_resume_when_a_store_whose_clock_was_behind_is_right_again() {
    play("", |drill| {
        drill.home().jump_clock(86_400 * STEP, false);
        drill.excused_until = drill.true_time.now() + 8 * STEP;
        drill.pass(8 * STEP)?;
        drill.home().heal();
        Ok(())
    });
}

#[test]
fn a_new_key_and_a_rolling_restart_cost_no_borrower_its_node_id() {
    play("", |drill| {
        let before = drill.borrowed_nodes();
        drill.replace_key()?;
        drill.deploy_lenders()?;
        drill.settle()?;
        assert_eq!(drill.borrowed_nodes(), before);
        Ok(())
    });
}

/// The old windows would last for 45 s or more.
#[test]
fn an_answer_with_another_node_id_ends_the_old_window_at_once() {
    play("window=60s", |drill| {
        let before = drill.borrowed_nodes();
        drill.lenders.secrets = vec![7];
        for number in 0..2 {
            drill.lenders.network().replicas[number].keys = drill.lenders.keys()?;
        }
        drill.pass(17 * STEP)?;
        let after = drill.borrowed_nodes();
        assert!(after.iter().all(|node| node.is_some() && !before.contains(node)), "{after:?}");
        Ok(())
    });
}

#[test]
fn borrowers_keep_their_node_ids_through_a_long_outage() {
    play("", |drill| {
        let before = drill.borrowed_nodes();
        drill.stop_store(45 * STEP, false)?;
        drill.settle()?;
        assert_eq!(drill.borrowed_nodes(), before);
        Ok(())
    });
}

/// The guide's bound is the outage plus 17 s. A borrower notices the store's return within a second.
#[test]
fn a_crash_stops_ids_for_the_outage_and_at_most_17_s() {
    for delay in [0, 5, 10, 14] {
        play("window=40s", |drill| {
            drill.pass(delay * STEP)?;
            drill.stop_store(20 * STEP, true)?;
            // Direct holders renew less often, so they can pause for longer.
            drill.apps.clear();
            let pause = drill.longest_pause(50 * STEP)?;
            ensure(pause > 17 * STEP && pause <= 38 * STEP, || format!("{pause:?}"))
        });
    }
}

#[test]
fn a_layout_can_leave_borrowers_behind_only_if_they_are_fewer_than_half() {
    play("", |drill| {
        let (store, mut proposal) = (drill.store()?, Proposal::default());
        proposal.layout = Some("41:5:5".parse()?);
        // Two direct holders and two replicas can follow.
        drill.start_borrower()?;
        for expected in [Stage::Aborted, Stage::Committed] {
            drill.settle()?;
            let mut vote = Vote::open(store.records(), &realm(0), &proposal)?;
            while !vote.count(store.records())? {
                drill.tick()?;
            }
            assert_eq!(vote.decide(store.records(), true)?, expected);
            drill.lenders.borrowers.pop();
        }
        Ok(change::abort(store.records(), &realm(0)).map(drop)?)
    });
}

/// A holder's first renewal after the commit must not move its mark past the fence.
#[test]
fn a_vote_at_short_notice_pauses_no_process() {
    play("window=30s", |drill| {
        let (store, mut proposal) = (drill.store()?, Proposal::default());
        proposal.nodes = Some(Nodes::Range(1, 30));
        let now = drill.true_time.unix_time();
        proposal.at = Some(UnixTime::from_nanos(now.as_nanos() + nanos(40 * STEP)));
        let new = drill.hold_vote(store.records(), &realm(0), &proposal)?.ok_or("it is aborted")?;
        let pause = drill.longest_pause(drill.time_until(new.at) + 20 * STEP)?;
        ensure(pause.is_zero(), || format!("{pause:?}"))
    });
}

/// The new namespace takes over the wait of the window before the first vote.
#[test]
fn a_vote_after_one_that_was_written_back_needs_a_longer_notice() {
    play("window=30s", |drill| {
        drill.write_a_shorter_window_back()?;
        let (store, mut proposal) = (drill.store()?, Proposal::default());
        proposal.nodes = Some(Nodes::Range(1, 30));
        let now = drill.true_time.unix_time();
        proposal.at = Some(UnixTime::from_nanos(now.as_nanos() + nanos(20 * STEP)));
        let refusal = Vote::open(store.records(), &realm(0), &proposal).unwrap_err();
        assert!(refusal.to_string().contains("at least 34 s after the vote"), "{refusal}");
        proposal.at = Some(UnixTime::from_nanos(now.as_nanos() + nanos(40 * STEP)));
        let new = drill.hold_vote(store.records(), &realm(0), &proposal)?.ok_or("it is aborted")?;
        let pause = drill.longest_pause(drill.time_until(new.at) + 20 * STEP)?;
        ensure(pause.is_zero(), || format!("{pause:?}"))
    });
}

#[test]
fn after_a_vote_was_written_back_a_recovery_waits_for_at_most_two_windows() {
    play("window=30s", |drill| {
        drill.write_a_shorter_window_back()?;
        drill.recover(Mishap::Loss)?;
        let pause = drill.longest_pause(90 * STEP)?;
        ensure(pause > 32 * STEP && pause <= 62 * STEP, || format!("{pause:?}"))
    });
}

#[test]
fn after_a_vote_was_written_back_a_new_range_waits_for_at_most_the_old_window() {
    play("window=30s", |drill| {
        drill.write_a_shorter_window_back()?;
        set_range(drill.store()?.records(), Nodes::Range(0, 23))?;
        drill.excuse_a_wait();
        drill.start_borrower()?;
        let pause = drill.longest_pause(60 * STEP)?;
        ensure(pause > BRIEF && pause <= 30 * STEP, || format!("{pause:?}"))
    });
}

#[test]
fn replicas_restart_if_a_backup_has_another_vote_than_the_one_they_follow() {
    play("", |drill| {
        drill.vote_for_window(30 * STEP)?;
        let backup = drill.home().backup();
        drill.flush_alone()?;
        drill.settle()?;
        drill.vote_for_window(40 * STEP)?;
        drill.home().load_backup(&backup, false);
        drill.expect_a_loss();
        drill.recover(Mishap::Loss)?;
        drill.pass(STEP)?;
        drill.settle()?;
        ensure(drill.trace.iter().any(|line| line.contains("restarts the replica")), || {
            "no replica has asked for a restart".into()
        })
    });
}

/// Returns the longest pause if the store restarts this long before the fence of a new layout.
fn pause_at_fence(before: Duration, is_emptied: bool) -> Duration {
    let mut pause = Duration::ZERO;
    play_in(Drill::new(2), &Reserve::new(20 * STEP).unwrap().to_string(), |drill| {
        drill.pass(30 * STEP)?;
        let (store, mut proposal) = (drill.store()?, Proposal::default());
        proposal.layout = Some("41:5:5".parse()?);
        let new = drill.hold_vote(store.records(), &realm(0), &proposal)?.ok_or("it is aborted")?;
        drill.pass(drill.time_until(new.at) - before)?;
        if is_emptied {
            drill.home().flush();
        }
        drill.home().replace(0);
        drill.window = 40 * STEP;
        drill.expect_a_loss();
        drill.apps.retain(|app| app.space == 0);
        pause = drill.longest_pause(before + 40 * STEP)?;
        Ok(())
    });
    pause
}

/// A restart without a vote costs 12 s. The waits of the old and the new namespace must not add up.
#[test]
fn a_loss_shortly_before_a_fence_costs_one_wait() {
    for before in [6, 9, 12] {
        for is_emptied in [false, true] {
            let pause = pause_at_fence(before * STEP, is_emptied);
            assert!(pause <= 12 * STEP, "{pause:?}, {before} s before, emptied: {is_emptied}");
        }
    }
}

impl Drill {
    /// Whether a process that starts with this address gets a node id. It gives it back at once.
    fn admits(&self, address: &str) -> Outcome<bool> {
        let store = self.connect(address)?;
        Ok(store.acquire(&realm(0), Wanted::Any { bits: 0 }, &drop).is_ok())
    }
}

#[test]
fn a_copy_of_the_servers_files_under_a_new_name_grants_nothing() {
    play("", |drill| {
        let copy = drill.new_store();
        lock(drill.cluster(&copy)).load_files(&drill.home());
        let address = drill.address.replace(host(&drill.address), &copy);

        ensure(!drill.admits(&address)?, || "the copy grants the fleet's node ids".into())?;
        ensure(!drill.admits(&copy)?, || "it does without fleet=".into())?;
        let set_up = drill.connect(&address)?.set_up(&[], &[], None);
        ensure(set_up.is_err(), || "a setup vouches for the copy".into())
    });
}

#[test]
fn a_crash_locks_out_only_a_name_that_the_fleet_has_never_used() {
    play("", |drill| {
        let used = drill.second_name();
        let unused = drill.second_name();
        ensure(drill.admits(&used)?, || "a proxy is refused".into())?;

        lock(drill.cluster(&used)).replace(0);
        drill.expect_a_loss();
        ensure(!drill.admits(&unused)?, || "a new name passes after a crash".into())?;
        ensure(drill.admits(&used)?, || "a known proxy is refused after a crash".into())?;
        ensure(drill.admits(&unused)?, || "the error's first advice has not helped".into())
    });
}

#[test]
fn a_blank_store_creates_no_sequence_until_it_is_set_up() {
    play("", |drill| {
        let blank = drill.new_store();
        let sequences = Sequences::new(Arc::new(drill.connect(&blank)?), Options::new());
        ensure(sequences.open_or_create("orders").is_err(), || "orders begins again".into())?;

        let done = drill.connect(&blank)?.set_up(&[realm(0)], &[], None)?;
        ensure(done == Setup::Founded, || "the refusal has left a trace".into())?;
        Ok(sequences.open_or_create("orders").map(drop)?)
    });
}

#[test]
fn a_replacement_whose_original_still_runs_takes_over_by_a_move() {
    play("", |drill| {
        let second = drill.new_store();
        lock(drill.cluster(&second)).load_files(&drill.home());
        let address = drill.address.replace(host(&drill.address), &second);
        drill.pass(20 * STEP)?;
        drill.take_numbers(Mishap::None)?;

        let Step::Move(original) = drill.decide(&address, &drill.address, Claims::default())?
        else {
            return Err("the original would keep granting".into());
        };
        let moved = drill.connect(&address)?.move_from(&Source::Server(*original), |_| {})?;
        drill.connect(&moved.address)?.check_start()?;

        // The old processes use up their windows beside the new ones.
        drill.cut_off();
        drill.change_address(moved.address);
        drill.expect_a_loss();
        ensure(!drill.admits(&drill.older)?, || "the original still grants".into())?;
        drill.take_all_node_ids()?;
        drill.take_numbers(Mishap::None)
    });
}

#[test]
fn a_copy_that_is_refreshed_under_running_processes_keeps_its_address_and_repeats_no_id() {
    for are_cut_off in [false, true] {
        play("", |drill| {
            // From here on, the drill's processes are those of staging.
            let production = drill.address.clone();
            let staging = drill.new_store();
            let refresh = |drill: &Drill| {
                lock(drill.cluster(&staging)).load(&lock(drill.cluster(&production)));
            };
            refresh(drill);
            let copied = production.replace(host(&production), &staging);
            drill.change_address(drill.recover_as_copy(&copied, &production)?);
            drill.expect_a_loss();
            drill.scale_up()?;
            drill.settle()?;

            if are_cut_off {
                drill.cut_off();
            }
            refresh(drill);
            let address = drill.recover_as_copy(&drill.address, &production)?;
            ensure(address == drill.address, || format!("staging has moved to {address}"))?;
            drill.expect_a_loss();
            if !are_cut_off {
                drill.settle()?;
            }
            drill.take_all_node_ids()?;
            ensure(drill.admits(&production)?, || "production is locked out".into())
        });
    }
}
