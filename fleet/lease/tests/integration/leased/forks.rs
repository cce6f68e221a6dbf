//! Tests of leases in processes that really fork.

use std::io::{Read, Write, pipe};

use fork::{Fork, fork, waitpid};
use idgen_lease::{Ask, Wanted};
use idgen_testkit::{end_child, in_child};

use super::*;

fn draw(ids: &dyn ErasedGenerator, count: usize) -> Vec<u128> {
    (0..count).filter_map(|_| ids.generate_word().ok()).collect()
}

#[test]
fn a_child_takes_a_node_id_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let ids = start_with_keeper(folder.path(), Default::default());
    let mut all = draw(&ids, 1_000);
    for _ in 0..3 {
        let from_child = in_child(|| {
            let mut own = draw(&ids, 1_000);
            own.extend(in_child(|| draw(&ids, 1_000)));
            own
        });
        assert_eq!(from_child.len(), 2_000, "a child got no ids");
        all.extend(from_child);
        all.extend(draw(&ids, 1_000));
    }
    let distinct: HashSet<_> = all.iter().collect();
    assert_eq!(distinct.len(), all.len(), "a child repeated an id");
    let nodes: HashSet<_> = all.iter().map(|&word| ids.scheme().layout.unpack(word).node).collect();
    assert!(nodes.len() >= 3, "{nodes:?}");
}

#[test]
fn a_childs_health_is_good_only_once_it_has_a_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let fixed = start_with_keeper(folder.path(), Settings::with_node(7));
    let state = || vec![fixed.can_generate().into(), fixed.health().is_good().into()];
    assert_eq!(in_child(state), [0, 0]);

    let ids = start_with_keeper(folder.path(), Default::default());
    let has_node = in_child(|| {
        idgen_testkit::eventually(|| ids.can_generate());
        vec![ids.held().is_some().into()]
    });
    assert_eq!(has_node, [1]);
}

#[test]
fn a_child_of_a_lease_for_one_node_id_gets_errors() {
    let folder = tempfile::tempdir().unwrap();
    let mut settings = Settings::with_node(7);
    // Keep the wait short, because the child will time out. If the short wait also times out in the
    // parent, `draw_in_parent` retries.
    settings.max_wait = Some(Duration::from_millis(200));
    let ids = start_with_keeper(folder.path(), settings);
    let draw_in_parent = || while draw(&ids, 10).len() < 10 {};
    draw_in_parent();
    assert_eq!(in_child(|| draw(&ids, 1)), []);
    assert_eq!(ids.held().map(|(block, _)| block.first()), Some(7), "the parent lost its node id");
    draw_in_parent();
}

/// A forked child inherits its parent's open lock files. That must not keep the node id locked:
/// when the parent drops its lease, the node id must be free, even if the child is still running.
#[test]
fn a_living_child_does_not_keep_its_parents_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let ids = started(folder.path(), &clock, Some(7)).unwrap();
    let (mut dropped, mut has_dropped) = pipe().unwrap();
    let (mut end, to_end) = pipe().unwrap();
    match fork().unwrap() {
        Fork::Child => {
            // The child drops its copy of the generator and waits for the parent. The drop must not
            // end the parent's lease.
            drop((ids, to_end));
            let is_ok = has_dropped.write_all(&[1]).is_ok() && end.read(&mut [0]).is_ok();
            end_child(is_ok);
        }
        Fork::Parent(pid) => {
            drop(end);
            dropped.read_exact(&mut [0]).unwrap();
            assert!(started(folder.path(), &clock, Some(7)).is_err(), "two have node id 7");
            drop(ids);
            let again = started(folder.path(), &clock, Some(7));
            drop(to_end);
            assert_eq!(waitpid(pid).unwrap(), 0);
            assert_eq!(again.unwrap().held().unwrap().1, 2);
        }
    }
}

/// An event callback forks the process just after a starting lease has acquired its node id. Parent
/// and child then have the same node id and the same open lock file. The parent must continue, and
/// the child must get an error.
#[test]
fn a_fork_during_a_start_leaves_the_node_id_to_the_parent() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let store =
        FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock)).longest_window(LONGEST);
    let forked = Arc::new(Mutex::new(None));
    let forks = Arc::clone(&forked);
    let ids = started_on(store, &clock, None, move |event: &Event| {
        if matches!(event, Event::Acquired { .. }) {
            forks.lock().unwrap().get_or_insert_with(|| fork().unwrap());
        }
    });
    let forked = forked.lock().unwrap().take();
    match forked.unwrap() {
        Fork::Child => {
            let is_ok = matches!(ids, Err(LeaseError::Forked));
            end_child(is_ok);
        }
        Fork::Parent(pid) => {
            assert_eq!(waitpid(pid).unwrap(), 0, "the child has its parent's node id");
            ids.unwrap().generate().unwrap();
        }
    }
}

/// Some renewals fail, and then the machine is cloned (here: forked). The clone that renews second
/// must notice the other clone and lose the node id.
///
/// A holder recognises its own record by the timestamp in it. A renewal can fail after it has
/// written the record, so both clones also accept the timestamps of the failed renewals. The clone
/// that renews first must therefore write a new timestamp. Otherwise the other clone would mistake
/// the record for its own.
#[test]
fn after_a_failed_renewal_the_second_clone_to_renew_loses_the_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let disk = flaky::Flaky::default();
    let store = FileStore::on(folder.path(), disk.clone(), Arc::clone(&clock));
    let realm = Realm::of(Scheme::of::<Snowflake>());
    let mut hold = store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    hold.grant(Ask { from: 0, length: 1_000 }).unwrap();
    disk.unsynced.store(true, Ordering::Relaxed);
    for _ in 0..3 {
        clock.advance(Duration::from_millis(1));
        assert!(!hold.grant(Ask { from: 0, length: 1_000 }).unwrap_err().is_lost());
    }
    disk.unsynced.store(false, Ordering::Relaxed);
    let from_child = in_child(|| {
        clock.advance(Duration::from_millis(1));
        vec![hold.grant(Ask { from: 0, length: 1_000 }).is_ok().into()]
    });
    assert_eq!(from_child, [1], "it does not recognise the record of a failed attempt as its own");
    let error = hold.grant(Ask { from: 0, length: 1_000 }).unwrap_err();
    assert!(error.is_lost() && error.to_string().contains("a clone of this machine"), "{error}");
}

/// A machine is cloned (here: forked) while it holds a node id, and both clones use the same
/// folder. The clone that renews second finds a record that it did not write, and must give up the
/// node id.
#[test]
fn the_second_clone_of_a_machine_to_renew_loses_the_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let realm = Realm::of(Scheme::of::<Snowflake>());
    let mut hold = store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    let window = hold.grant(Ask { from: 0, length: 1_000 }).unwrap();
    let from_child = in_child(|| {
        clock.advance(Duration::from_millis(1));
        let next = hold.grant(Ask { from: 0, length: 1_000 }).unwrap();
        vec![next.start().into()]
    });
    assert_eq!(from_child, [window.end().into()]);
    let error = hold.grant(Ask { from: 0, length: 1_000 }).unwrap_err();
    assert!(error.is_lost() && error.to_string().contains("a clone of this machine"), "{error}");
}
