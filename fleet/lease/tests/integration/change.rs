//! Changes of configuration in a folder, on a scripted clock. The simulator adds faults and servers.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::generator::{BuildError, Builder, ErasedGenerator};
use idgen_core::{Scheme, UnixTime};
use idgen_lease::change::{Configuration, Proposal, Stage, Vote, abort, status};
use idgen_lease::fleet::Nodes;
use idgen_lease::{Event, FileStore, Idle, Lease, LeaseError, Leased, Realm, SystemDisk};
use idgen_snowflake::Snowflake;
use idgen_testkit::Deadline;
use tempfile::TempDir;

type Ids = Leased<Box<dyn ErasedGenerator>>;

const STEP: Duration = Duration::from_millis(250);

struct Fleet {
    folder: TempDir,
    clock: Arc<ScriptedClock>,
}

fn realm() -> Realm {
    Realm::of(Scheme::of::<Snowflake>())
}

fn wider() -> Proposal {
    let mut proposal = Proposal::default();
    proposal.layout = "43:10:10".parse().ok();
    proposal.wait = Duration::from_secs(5);
    proposal
}

fn narrower(first: u64, last: u64) -> Proposal {
    let mut proposal = wider();
    proposal.layout = None;
    proposal.nodes = Some(Nodes::Range(first, last));
    proposal
}

impl Fleet {
    fn new() -> Self {
        let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_800_000_000)));
        Self { folder: tempfile::tempdir().unwrap(), clock }
    }

    /// The store of a new process.
    fn store(&self) -> FileStore {
        FileStore::on(self.folder.path(), SystemDisk, Arc::clone(&self.clock))
    }

    fn lease(&self) -> Lease {
        Lease::new(realm(), self.store()).without_keeper().when_idle(Idle::Renew)
    }

    fn follower(&self, lease: Lease) -> Result<Ids, LeaseError> {
        let clock = Arc::clone(&self.clock);
        lease.start_any(move |scheme, settings| {
            Builder::of(*scheme).clock(Arc::clone(&clock)).settings(settings).erased()
        })
    }

    fn compiled(&self, lease: Lease) -> Result<Ids, LeaseError> {
        let clock = Arc::clone(&self.clock);
        lease.start(move |it| {
            Builder::of(*realm().scheme()).clock(Arc::clone(&clock)).settings(it).erased()
        })
    }

    fn step(&self, holders: &[&Ids]) {
        holders.iter().for_each(|ids| ids.keep());
        self.clock.wait(STEP);
    }

    fn vote(&self, proposal: &Proposal, holders: &[&Ids], leave_behind: bool) -> (Vote, Stage) {
        let store = self.store();
        let mut vote = Vote::open(&store, &realm(), proposal).unwrap();
        let deadline = Deadline::start();
        while !vote.count(&store).unwrap() {
            deadline.check();
            self.step(holders);
        }
        let stage = vote.decide(&store, leave_behind).unwrap();
        (vote, stage)
    }

    fn commit(&self, proposal: &Proposal, holders: &[&Ids]) -> Configuration {
        let (vote, stage) = self.vote(proposal, holders, true);
        assert_eq!(stage, Stage::Committed, "{:?}", vote.voters());
        vote.configuration().clone()
    }

    /// Runs until a second after the change. Returns an id of the first holder from each step.
    fn pass(&self, change: &Configuration, holders: &[&Ids]) -> Vec<(UnixTime, u128)> {
        let mut made = Vec::new();
        while self.clock.wall().as_millis() <= change.at.as_millis() + 1_000 {
            self.step(holders);
            made.push((self.clock.wall(), holders[0].try_generate_word().unwrap()));
            assert!(holders[0].health().is_good(), "{}", holders[0].health());
        }
        made
    }
}

#[test]
fn a_holder_follows_two_changes_without_a_stall_and_each_id_has_its_time() {
    let fleet = Fleet::new();
    let events = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&events);
    let watch = move |event: &Event| seen.lock().unwrap().push(event.clone());
    let ids = fleet.follower(fleet.lease().watch(watch)).unwrap();
    let idle = ids.clone();
    let change = fleet.commit(&wider(), &[&ids]);
    let both = change.succession(realm().scheme()).unwrap().unwrap();
    let mut made = fleet.pass(&change, &[&ids]);
    made.extend(fleet.pass(&fleet.commit(&narrower(600, 699), &[&ids]), &[&ids]));
    assert!(made.is_sorted_by(|one, next| one.1 < next.1));
    for &(time, word) in &made {
        assert_eq!(both.time(word), Some(time));
        assert_eq!(ids.later_scheme(word).is_some(), time >= change.at);
    }
    assert_eq!(both.successor().layout.unpack(idle.try_generate_word().unwrap()).node, 600);
    let events = events.lock().unwrap().clone();
    let configured = |it: &&Event| matches!(it, Event::Configured { unsettled: Some(_), .. });
    assert_eq!(events.iter().filter(configured).count(), 2);
    assert!(!events.iter().any(|it| matches!(it, Event::Failed { .. } | Event::Released { .. })));
    ids.close();
    let status = status(&fleet.store(), &realm()).unwrap();
    assert!(idle.is_closed() && status.holders.is_empty() && status.left_behind.is_empty());
}

#[test]
fn a_lease_whose_layout_is_a_successor_dates_no_older_id_after_the_next_change() {
    let fleet = Fleet::new();
    let since = fleet.clock.wall();
    let ids = fleet.follower(fleet.lease().since(Some(since))).unwrap();
    let made = fleet.pass(&fleet.commit(&wider(), &[&ids]), &[&ids]);
    let both = ids.succession().unwrap();
    assert_eq!((both.time(made[0].1), both.time(1 << 22)), (Some(made[0].0), None));
}

#[test]
fn a_holder_that_cannot_follow_needs_a_flag_and_a_majority_and_stops_at_the_fence() {
    let fleet = Fleet::new();
    let one = fleet.follower(fleet.lease()).unwrap();
    let compiled = fleet.compiled(fleet.lease()).unwrap();
    assert_eq!(fleet.vote(&wider(), &[&one, &compiled], true).1, Stage::Aborted);
    let two = fleet.follower(fleet.lease()).unwrap();
    let (vote, stage) = fleet.vote(&wider(), &[&one, &compiled, &two], false);
    assert_eq!((stage, vote.in_favour()), (Stage::Aborted, 2));
    assert_eq!(vote.voters()[1].ballot.as_ref().unwrap().reason, "its layout is compiled in");
    let change = fleet.commit(&wider(), &[&one, &compiled, &two]);
    while fleet.clock.wall() < change.at {
        assert!(compiled.try_generate_word().is_ok() && compiled.health().is_good());
        fleet.step(&[&one, &compiled, &two]);
    }
    fleet.pass(&change, &[&one, &compiled, &two]);
    assert!(compiled.generate_word().unwrap_err().to_string().contains("idgen fleet status"));
    let refused = fleet.compiled(fleet.lease()).map(drop).unwrap_err().to_string();
    assert!(refused.contains("configuration 1 begins"), "{refused}");
    assert_eq!(status(&fleet.store(), &realm()).unwrap().left_behind.len(), 1);
}

#[test]
fn a_compiled_layout_follows_a_range_and_a_window_but_a_fixed_node_id_must_fit() {
    let fleet = Fleet::new();
    let [free, inside, outside] = [fleet.lease(), fleet.lease().node(9), fleet.lease().node(99)]
        .map(|lease| fleet.compiled(lease).unwrap());
    let mut proposal = narrower(8, 15);
    proposal.window = Some(Duration::from_secs(20));
    let (vote, _) = fleet.vote(&proposal, &[&free, &inside, &outside], true);
    assert_eq!(
        vote.voters()[2].ballot.as_ref().unwrap().reason,
        "its fixed node id 99 is not in 8..=15"
    );
    fleet.pass(vote.configuration(), &[&inside, &free, &outside]);
    assert_eq!([&free, &inside].map(|ids| ids.held().unwrap().0.first()), [8, 9]);
    let now = realm().tick_at(fleet.clock.wall()).unwrap();
    assert!(free.window_end() > now + 9_000 && outside.try_generate_word().is_err());
    assert!(outside.health().error().unwrap().to_string().contains("idgen fleet status"));
    let stopped = status(&fleet.store(), &realm()).unwrap().left_behind;
    assert_eq!(stopped.iter().map(|it| it.node.first).collect::<Vec<_>>(), [99]);
}

#[test]
fn an_abort_works_until_a_holder_has_followed() {
    let fleet = Fleet::new();
    let ids = fleet.follower(fleet.lease()).unwrap();
    let change = fleet.commit(&wider(), &[&ids]);
    while fleet.clock.wall().as_millis() < change.at.as_millis() - 750 {
        fleet.step(&[&ids]);
    }
    assert_eq!(ids.window_end(), realm().tick_at(change.at).unwrap());
    abort(&fleet.store(), &realm()).unwrap();
    let (time, word) = *fleet.pass(&change, &[&ids]).last().unwrap();
    assert_eq!(realm().scheme().time(word), Some(time));

    fleet.pass(&fleet.commit(&wider(), &[&ids]), &[&ids]);
    let refused = abort(&fleet.store(), &realm()).unwrap_err().to_string();
    assert!(refused.contains("is already in use"), "{refused}");
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_paused_holder_and_a_new_process_with_old_settings_follow() {
    let fleet = Fleet::new();
    let [one, two, paused] = [(); 3].map(|()| fleet.follower(fleet.lease()).unwrap());
    let change = fleet.commit(&narrower(0, 99), &[&one, &two]);
    fleet.pass(&change, &[&one, &two]);
    assert!(paused.try_generate_word().is_err());
    (0..2).for_each(|_| paused.keep());
    let began = fleet.clock.wall();
    for ids in [&paused, &fleet.follower(fleet.lease()).unwrap()] {
        assert_eq!(realm().scheme().time(ids.try_generate_word().unwrap()), Some(began));
        ids.keep();
        assert!(status(&fleet.store(), &realm()).unwrap().holders.len() >= 3);
    }
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_holder_writes_back_a_change_that_the_folder_has_lost() {
    let fleet = Fleet::new();
    let ids = fleet.follower(fleet.lease()).unwrap();
    let change = fleet.commit(&wider(), &[&ids]);
    let (_, last) = *fleet.pass(&change, &[&ids]).last().unwrap();
    std::fs::remove_dir_all(fleet.folder.path()).unwrap();
    (0..8).for_each(|_| fleet.step(&[&ids]));
    assert!(fleet.follower(fleet.lease()).unwrap().try_generate_word().unwrap() > last);
}

#[cfg(unix)]
#[test]
fn a_forked_child_writes_back_a_change_that_only_its_parent_has_read() {
    let fleet = Fleet::new();
    let ids = fleet.follower(fleet.lease()).unwrap();
    let change = fleet.commit(&narrower(600, 699), &[&ids]);
    fleet.pass(&change, &[&ids]);
    std::fs::remove_dir_all(fleet.folder.path()).unwrap();
    let words = idgen_testkit::in_child(|| {
        (0..8).for_each(|_| fleet.step(&[&ids]));
        vec![ids.try_generate_word().unwrap()]
    });
    assert!((600..=699).contains(&realm().scheme().layout.unpack(words[0]).node));
    assert_eq!(status(&fleet.store(), &realm()).unwrap().configuration, Some(change));
}

#[test]
fn the_second_folder_keeps_a_change_that_a_restore_of_the_first_has_undone() {
    let fleet = Fleet::new();
    let second = tempfile::tempdir().unwrap();
    let store = || fleet.store().second(second.path());
    drop(fleet.follower(Lease::new(realm(), store()).without_keeper()).unwrap());
    let vote = Vote::open(&store(), &realm(), &wider()).unwrap();
    let notes = std::fs::read_dir(fleet.folder.path().join("fleet.d")).unwrap();
    let backup: Vec<_> =
        notes.map(|it| it.unwrap().path()).map(|it| (std::fs::read(&it), it)).collect();
    vote.decide(&store(), false).unwrap();
    backup.into_iter().for_each(|(bytes, path)| std::fs::write(path, bytes.unwrap()).unwrap());
    assert_eq!(status(&store(), &realm()).unwrap().change.unwrap().stage, Stage::Committed);
}

#[cfg(unix)]
#[test]
fn a_holder_whose_lock_file_cannot_be_read_still_votes() {
    let fleet = Fleet::new();
    let ids = fleet.follower(fleet.lease()).unwrap();
    let files = std::fs::read_dir(fleet.folder.path().join("snowflake"))
        .unwrap()
        .map(|it| it.unwrap().path());
    for file in files.filter(|it| it.extension().is_some_and(|it| it == "lock")) {
        std::fs::write(file, [0xff]).unwrap();
    }
    let (vote, stage) = fleet.vote(&wider(), &[&ids], false);
    assert_eq!((vote.voters().len(), stage), (1, Stage::Committed));
}

#[test]
fn a_proposal_that_cannot_work_is_refused_with_its_cause() {
    let fleet = Fleet::new();
    let refusal = |change: &dyn Fn(&mut Proposal)| {
        let mut proposal = wider();
        change(&mut proposal);
        Vote::open(&fleet.store(), &realm(), &proposal).unwrap_err().to_string()
    };
    assert!(refusal(&|_| ()).contains("no records"));
    drop(fleet.follower(fleet.lease()).unwrap());
    assert!(refusal(&|it| it.at = Some(fleet.clock.wall())).contains("at least 4 s"));
    assert!(refusal(&|it| it.layout = "41:10:12".parse().ok()).contains("has this configuration"));
    assert!(refusal(&|it| it.layout = "30:10:10".parse().ok()).contains("no room"));
    assert!(refusal(&|it| it.window = Some(Duration::ZERO)).contains("from 1s to 1h"));
    assert!(refusal(&|it| it.nodes = Some(Nodes::Range(2_000, 3_000))).contains("end at 1023"));
    assert!(status(&fleet.store(), &realm()).unwrap().change.is_none());
    Vote::open(&fleet.store(), &realm(), &wider()).unwrap();
    assert!(refusal(&|_| ()).contains("another change is under way"));
}

#[test]
fn a_layout_or_tick_that_the_old_settings_cannot_follow_is_refused() {
    let fleet = Fleet::new();
    drop(fleet.follower(fleet.lease()).unwrap());
    let assert_refused = |layout: &str, change: &dyn Fn(&mut Proposal), cause: &str| {
        let mut proposal = wider();
        proposal.layout = Some(layout.parse().unwrap());
        change(&mut proposal);
        let error = Vote::open(&fleet.store(), &realm(), &proposal).unwrap_err().to_string();
        assert!(error.contains(cause) && error.contains("plan --successor-of"), "{error}");
    };
    assert_refused("tick=41:node=8:sequence=4:shard(data)=10", &|_| (), "random bits or data");
    assert_refused("tick=41:sequence=10:random=12", &|_| (), "random bits or data");
    assert_refused("43:8:12", &|it| it.settings.node = Some(256), "256");
    assert_refused("43:8:12", &|it| it.settings.block_bits = 9, "block");
    assert_refused("43:14:6", &|it| it.settings.spread = true, "fewer than 7 bits");
    let long_drift = |it: &mut Proposal| {
        it.settings.max_drift = Some(Duration::from_secs(1));
        it.tick = Some(Duration::from_secs(1));
    };
    assert_refused("33:10:20", &long_drift, "too short for its drift");
    assert!(status(&fleet.store(), &realm()).unwrap().change.is_none());
}

/// Released commands have committed such votes.
#[test]
fn a_process_that_cannot_make_the_voted_layout_is_told_which_file_to_deploy() {
    let fleet = Fleet::new();
    drop(fleet.follower(fleet.lease()).unwrap());
    let change = fleet.commit(&wider(), &[]);
    fleet.clock.set(change.at);
    let refusal = BuildError::NoSetting { scheme: realm().namespace(), setting: "other layout" };
    let started: Result<Ids, _> = fleet.lease().start_any(move |_, _| Err(refusal));
    let error = started.map(drop).unwrap_err().to_string();
    assert!(error.contains("`idgen fleet status --write next.toml`"), "{error}");
}

#[test]
fn a_process_whose_node_id_does_not_fit_the_voted_layout_is_told_which_file_to_deploy() {
    let fleet = Fleet::new();
    drop(fleet.follower(fleet.lease()).unwrap());
    let mut narrower = wider();
    narrower.layout = Some("43:8:12".parse().unwrap());
    let change = fleet.commit(&narrower, &[]);
    fleet.clock.set(change.at);
    let error = fleet.follower(fleet.lease().node(700)).map(drop).unwrap_err().to_string();
    assert!(error.contains("node id 700") && error.contains("status --write"), "{error}");
}

/// With more node bits, the old position lies centuries ahead in the new layout.
#[test]
fn an_observed_position_does_not_outlive_its_layout() {
    let fleet = Fleet::new();
    let ids = fleet.follower(fleet.lease()).unwrap();
    let observed = ids.line().floor() + 100;
    ids.observe_position(observed, None).unwrap();
    let mut proposal = wider();
    proposal.layout = "43:14:6".parse().ok();
    let change = fleet.commit(&proposal, &[&ids]);
    fleet.pass(&change, &[&ids]);
    // This thread took the id apart just before the change.
    ids.observe_position(observed, Some(realm().scheme())).unwrap();
    let both = change.succession(realm().scheme()).unwrap().unwrap();
    assert_eq!(both.time(ids.try_generate_word().unwrap()), Some(fleet.clock.wall()));
}
