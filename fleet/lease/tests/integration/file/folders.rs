//! New folders, removed folders, and second folders.

use super::*;

/// When the store finds no folder, it cannot tell whether this is the first use or the folder was
/// removed. So the first window must begin after any window that a removed folder could have
/// granted.
#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_new_folder_begins_after_what_a_removed_one_granted() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let mut hold = any(&store).unwrap();
    clock.advance(HOUR);
    let last = hold.grant(Ask { from: now(&clock), length: 2_000 }).unwrap();
    fs::remove_dir_all(folder.path().join("snowflake")).unwrap();
    let next = any(&store).unwrap().grant(SECOND).unwrap();
    assert!(next.start() >= last.end(), "{next:?} overlaps {last:?}");
    // The holder in the removed folder detects the loss.
    let error = hold.grant(SECOND).unwrap_err();
    assert!(error.is_lost() && error.to_string().contains("removed or replaced"), "{error}");
}

/// The folder is removed and created again, and a node id's record is restored into it from an old
/// backup. More windows were granted after that backup was made. The next window must begin after
/// those too, although the record does not show them.
#[test]
fn an_old_record_in_a_new_folder_does_not_count_alone() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let record = folder.path().join("snowflake/node-5.json");
    take_node(&store, 5).unwrap().grant(SECOND).unwrap();
    let backup = fs::read(&record).unwrap();
    clock.advance(HOUR);
    let last =
        take_node(&store, 5).unwrap().grant(Ask { from: now(&clock), length: 2_000 }).unwrap();
    fs::remove_dir_all(folder.path().join("snowflake")).unwrap();
    drop(any(&store).unwrap());
    fs::write(&record, backup).unwrap();
    let next = take_node(&store, 5).unwrap().grant(SECOND).unwrap();
    assert!(next.start() >= last.end(), "{next:?} overlaps {last:?}");
}

/// If ids contain no time, a new folder starts counting at the number of microseconds since 1970.
/// That is above all ids from a removed folder, provided that the removed folder granted fewer than
/// one id per microsecond.
#[test]
fn a_new_folder_of_counters_begins_after_what_a_removed_one_granted() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let mut counters = Scheme::of::<Snowflake>();
    let fields =
        [Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 53), Field::new(Kind::Node, 10)];
    counters.layout = Layout::new(64, &fields);
    counters.timebase = None;
    let realm = Realm::of(counters);
    let any = || store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    let last = any().grant(Ask { from: 0, length: 1_000_000 }).unwrap();
    clock.advance(Duration::from_secs(1));
    fs::remove_dir_all(folder.path().join("snowflake")).unwrap();
    let next = any().grant(Ask { from: 0, length: 1_000_000 }).unwrap();
    assert!(next.start() >= last.end(), "{next:?} overlaps {last:?}");
    // Resetting the node id straight away must not lower its high-water mark.
    store.reset(&realm, realm.block(0, 0).unwrap()).unwrap();
    let again = any().grant(Ask { from: 0, length: 1 }).unwrap();
    assert!(again.start() >= next.end(), "{again:?} overlaps {next:?}");
}

/// After a folder is lost, the store skips ahead by `longest_window`, so it must never forget the
/// greatest value of this setting. Here a process restarts with a greater value. Both folders must
/// record the value before the process gets a window. If one folder is then lost, its replacement
/// must get the value too.
#[test]
fn a_longer_window_after_a_restart_is_recorded_first() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let short = store(&one, &clock).second(&two);
    drop(any(&short).unwrap());
    clock.advance(HOUR);
    let long = short.clone().longest_window(HOUR);
    drop(any(&long).unwrap()); // it gets no window
    assert_eq!(take_node(&short, 6).unwrap().begins(), now(&clock) - 3_600_000 + 2_000);
    let record = one.join("snowflake/namespace.json");
    let before = fs::read(&record).unwrap();
    any(&long).unwrap().grant(SECOND).unwrap();
    // Undo the write in the first folder, as if a crash had left the new length only in the second.
    fs::write(&record, before).unwrap();
    assert_eq!(take_node(&short, 7).unwrap().begins(), now(&clock));
    fs::remove_dir_all(&one).unwrap();
    drop(any(&short).unwrap());
    fs::remove_dir_all(&two).unwrap();
    short.reset(&realm(), realm().block(5, 0).unwrap()).unwrap();
    assert_eq!(
        take_node(&short, 5).unwrap().grant(SECOND).unwrap().start(),
        now(&clock) + 3_600_000
    );
}

/// The second folder is lost and created again, and then the same happens to the first. Node id 5
/// is not renewed in between, so its record is gone from both folders. Its next window must still
/// begin after its previous window.
#[test]
fn two_folders_that_are_lost_in_turn_begin_after_the_first_loss() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let store = store(&one, &clock).second(&two);
    take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    clock.advance(HOUR);
    let last =
        take_node(&store, 5).unwrap().grant(Ask { from: now(&clock), length: 2_000 }).unwrap();
    fs::remove_dir_all(&two).unwrap();
    take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    fs::remove_dir_all(&one).unwrap();
    clock.set(UnixTime::from_seconds(1_700_000_000 + 3_597));
    let next = take_node(&store, 5).unwrap().grant(SECOND).unwrap();
    assert!(next.start() >= last.end(), "{next:?} overlaps {last:?}");
}

/// A process that was started without the second folder records its window only in the first. Then
/// the first folder is lost. The second folder has an outdated record, but the window must not be
/// granted again.
#[test]
fn a_window_recorded_only_in_the_lost_folder_is_not_granted_again() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let both = store(&one, &clock).second(&two);
    take_node(&both, 0).unwrap().grant(SECOND).unwrap();
    clock.advance(HOUR);
    let alone = store(&one, &clock);
    let last =
        take_node(&alone, 0).unwrap().grant(Ask { from: now(&clock), length: 2_000 }).unwrap();
    fs::remove_dir_all(&one).unwrap();
    let next = take_node(&both, 0).unwrap().grant(SECOND).unwrap();
    assert!(next.start() >= last.end(), "{next:?} overlaps {last:?}");
}

/// A daemon may change its working directory after it has started. A relative path would then point
/// to a different folder.
#[test]
fn a_relative_path_is_made_absolute() {
    assert!(FileStore::new("state").first_node(0).folder().is_absolute());
}

/// Either copy of the namespace's record suffices. The damaged copy is written again.
#[test]
fn one_undamaged_copy_of_the_namespaces_record_suffices() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let store = store(&one, &clock).second(&two);
    take_node(&store, 5).unwrap().grant(SECOND).unwrap();
    for (damaged, whole) in [(&one, &two), (&two, &one)] {
        clock.advance(HOUR);
        let record = |folder: &Path| folder.join("snowflake/namespace.json");
        fs::write(record(damaged), "damaged").unwrap();
        let reports = Mutex::new(0);
        let hold = store.acquire(&realm(), Wanted::Any { bits: 0 }, &|event| {
            *reports.lock().unwrap() += u32::from(matches!(event, Event::Damaged { .. }));
        });
        let begins = hold.unwrap().begins();
        assert!(begins <= now(&clock) + 2_001, "it waits for longer than one window: {begins}");
        assert_eq!(*reports.lock().unwrap(), 1);
        fs::remove_file(record(whole)).unwrap();
        drop(any(&store).unwrap());
    }
    for folder in [&one, &two] {
        fs::write(folder.join("snowflake/namespace.json"), "damaged").unwrap();
    }
    let error = any(&store).unwrap_err().to_string();
    assert!(error.contains("make sure that the clock is right, and remove the record"), "{error}");
}

/// The lock file was removed from the first folder. The lock file in the second folder names the
/// holder.
#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_holder_is_named_by_the_folder_that_still_has_its_lock() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let store = store(&one, &clock).second(&two);
    let mut hold = take_node(&store, 5).unwrap();
    hold.grant(SECOND).unwrap();
    fs::remove_file(one.join("snowflake/node-5.lock")).unwrap();
    let error = take_node(&store, 5).unwrap_err().to_string();
    let process = format!("another process, {}", std::process::id());
    assert!(error.contains(&process) && error.contains("two/snowflake/node-5.lock"), "{error}");
    let nodes = store.nodes(&realm()).unwrap();
    assert_eq!(nodes[0].holder.map(|block| block.first()), Some(5));
    assert_eq!(nodes[0].process, Some(std::process::id()));
}

/// If both folders were the same, a process would lock the same file twice, and the second lock
/// would fail.
#[cfg(unix)]
#[test]
fn a_second_folder_that_is_the_first_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let link = folder.path().join("link");
    fs::create_dir(&one).unwrap();
    std::os::unix::fs::symlink(&one, &link).unwrap();
    for other in [one.clone(), link, one.join("../one")] {
        let store = store(&one, &clock).second(&other);
        for error in [any(&store).unwrap_err(), take_node(&store, 7).unwrap_err()] {
            assert!(matches!(error, StoreError::SameFolder { .. }), "{error}");
            assert!(error.to_string().contains("on another disk, or use only one"), "{error}");
        }
    }
}

#[test]
fn of_two_folders_the_higher_mark_wins() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let one = folder.path().join("one");
    let two = folder.path().join("two");
    let store = store(&one, &clock).second(&two);
    let first = take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    let old = fs::read(one.join("snowflake/node-0.json")).unwrap();
    assert_eq!(fs::read(two.join("snowflake/node-0.json")).unwrap(), old);
    let second = take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    assert_eq!(second.start(), first.end());
    // The record in the first folder suffers three faults in turn: it is replaced by an old copy,
    // then damaged, then lost with its folder.
    fs::write(one.join("snowflake/node-0.json"), &old).unwrap();
    let third = take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    assert_eq!(third.start(), second.end());
    fs::write(one.join("snowflake/node-0.json"), "damaged").unwrap();
    let fourth = take_node(&store, 0).unwrap().grant(SECOND).unwrap();
    assert_eq!(fourth.start(), third.end());
    fs::remove_dir_all(&one).unwrap();
    let mut hold = take_node(&store, 0).unwrap();
    let fifth = hold.grant(SECOND).unwrap();
    assert_eq!(fifth.start(), fourth.end());
    // The second folder is removed while the node id is held. The holder creates the folder again.
    // Windows does not allow the removal.
    #[cfg(unix)]
    fs::remove_dir_all(&two).unwrap();
    let sixth = hold.grant(SECOND).unwrap();
    assert_eq!(sixth.start(), fifth.end());
    assert!(two.join("snowflake/node-0.json").exists());
}
